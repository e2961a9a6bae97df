# Thins out the records of crash loops. Their counts do not change.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target: {kind: CronJob, name: coredump-gc}
  patch: |
    - {op: add, path: /spec/jobTemplate/spec/template/spec/containers/0/args/0, value: --max-records-per-group=20}
