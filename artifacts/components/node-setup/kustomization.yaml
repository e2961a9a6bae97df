# Prepares each node for the component capture-file: all users can write to the dump directory, and
# the kernel writes cores there (core_pattern). The init container is privileged. It saves the
# earlier pattern, which artifacts/uninstall restores. If possible, configure the nodes directly
# instead (docs/nodes.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target: {kind: DaemonSet, name: coredump-nodehandler}
  path: init-container.yaml
