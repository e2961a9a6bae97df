# MicroK8s.
capture:
  runtimeSocket: /var/snap/microk8s/common/run/containerd.sock
