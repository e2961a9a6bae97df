# Generated from artifacts/helm/presets/k3s.yaml by make update-manifests.
# k3s and RKE2. It is optional: the node handler then mounts less of /run.
capture:
  runtimeSocket: /run/k3s/containerd/containerd.sock
