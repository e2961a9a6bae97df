# A plugin for k9s: Shift-Y explains the newest crash of the selected pod or workload. Add it to
# plugins.yaml in the configuration directory of k9s, on Linux usually ~/.config/k9s.
plugins:
  coredump:
    shortCut: Shift-Y
    description: Why did it crash
    scopes: [pods, deployments, statefulsets, daemonsets, jobs, cronjobs, podcrashes]
    command: sh
    args: [-c, 'kubectl coredump info "$@" 2>&1 | less', sh, $NAME, -n, $NAMESPACE, --context, $CONTEXT]
