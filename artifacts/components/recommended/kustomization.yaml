# Turns on the recommended settings for the modes pipe and socket. Use it instead of the components
# that it contains.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

components:
- ../store-modules
- ../exits
- ../exit-logs
- ../thin-records
