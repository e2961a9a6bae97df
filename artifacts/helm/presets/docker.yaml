# Nodes with Docker and cri-dockerd, such as those of minikube. With another data-root of Docker,
# change the path.
capture:
  dockerLogs: /var/lib/docker/containers
