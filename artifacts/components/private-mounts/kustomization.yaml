# For hosts without shared mounts, such as some without systemd, on which the node handler otherwise
# does not start. It then misses a disk that is mounted on /var/coredump while it runs.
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
            - {mountPath: /var/coredump, mountPropagation: null}
