# Generated from artifacts/helm/presets/docker.yaml by make update-manifests.
# Nodes with Docker and cri-dockerd, as in minikube. With another data-root of Docker, change the
# path.
capture:
  dockerLogs: /var/lib/docker/containers
