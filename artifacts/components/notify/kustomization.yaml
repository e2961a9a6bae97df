# Reports new crashes to Alertmanager. Your overlay must set its URL and the image
# coredump.invalid/kubectl-coredump, as docs/reference/notify.md shows.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- notify.yaml
