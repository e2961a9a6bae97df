# Also records containers that fail without a core dump: panics, exceptions, OOM kills, exit codes.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target: {kind: DaemonSet, name: coredump-nodehandler}
  patch: |
    - {op: add, path: /spec/template/spec/containers/0/args/0, value: --capture-exits}
    # The node handler reads the memory of containers from their cgroups.
    - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: cgroups, mountPath: /host/sys/fs/cgroup, readOnly: true}}
    - {op: add, path: /spec/template/spec/volumes/-, value: {name: cgroups, hostPath: {path: /sys/fs/cgroup, type: Directory}}}
# Only the Events of a pod show that a failed probe has ended one of its containers.
- target: {kind: ClusterRole, name: coredump-nodehandler}
  patch: |
    - {op: add, path: /rules/-, value: {apiGroups: [""], resources: [events], verbs: [list]}}
