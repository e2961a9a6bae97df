# For nodes with Docker: reads the logs of containers from the directory of Docker.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target: {kind: DaemonSet, name: coredump-nodehandler}
  patch: |
    - {op: add, path: /spec/template/spec/containers/0/args/0, value: --docker-logs=/var/lib/docker/containers}
    - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: docker-logs, mountPath: /var/lib/docker/containers, readOnly: true}}
    - {op: add, path: /spec/template/spec/volumes/-, value: {name: docker-logs, hostPath: {path: /var/lib/docker/containers, type: Directory}}}
