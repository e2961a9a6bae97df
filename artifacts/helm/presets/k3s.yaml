# k3s and RKE2. It is optional: the node handler then mounts less of /run.
capture:
  runtimeSocket: /run/k3s/containerd/containerd.sock
