# Stores the executables, libraries and debug files of crashed processes, which debuggers need.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target: {kind: DaemonSet, name: coredump-nodehandler}
  patch: |
    - {op: add, path: /spec/template/spec/containers/0/args/0, value: --store-modules}
