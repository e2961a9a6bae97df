# Generated from artifacts/helm/presets/microk8s.yaml by make update-manifests.
# MicroK8s.
capture:
  runtimeSocket: /var/snap/microk8s/common/run/containerd.sock
