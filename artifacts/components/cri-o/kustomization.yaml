# For nodes with CRI-O. It is optional: the node handler then mounts less of /run.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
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
            - {mountPath: /host/run, $patch: delete}
            - {name: runtime, mountPath: /run/crio, readOnly: true}
          volumes:
          - name: runtime
            hostPath: {path: /run/crio, type: Directory}
          - {name: other-runtimes, $patch: delete}
