# For nodes with Docker and cri-dockerd. The component mounts /run instead of the socket, because
# cri-dockerd creates a new socket when it restarts.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target: {kind: DaemonSet, name: coredump-nodehandler}
  patch: |
    - {op: add, path: /spec/template/spec/containers/0/args/0, value: "--cri-endpoint=unix:///host/run/cri-dockerd.sock"}
- patch: |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata:
      name: coredump-nodehandler
      namespace: coredump-system
    spec:
      template:
        spec:
          containers:
          - name: nodehandler
            volumeMounts:
            - {mountPath: /run/containerd, $patch: delete}
            - {name: runtime, mountPath: /host/run, readOnly: true}
          volumes:
          - name: runtime
            hostPath: {path: /run, type: Directory}
          - {name: other-runtimes, $patch: delete}
