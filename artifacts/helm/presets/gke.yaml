# Google GKE Standard with nodes of Container-Optimized OS or Ubuntu.
capture:
  searchRuntime: false # containerd has the default socket
  hostDir: /home/kubernetes/bin/coredump # /opt is read-only
networkPolicy:
  egressPorts: [443, 80, 988] # 80, 988: metadata server, for Workload Identity Federation
# Google's library checks only once whether it runs on Google Cloud, and the metadata server of a
# new node can start later than the programs. With this variable, the library skips that check.
nodehandler:
  env: {GCE_METADATA_HOST: 169.254.169.254}
apiserver:
  env: {GCE_METADATA_HOST: 169.254.169.254}
gc:
  env: {GCE_METADATA_HOST: 169.254.169.254}
