apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: coredump-nodehandler
  namespace: coredump-system
spec:
  template:
    spec:
      containers:
      - name: nodehandler
        volumeMounts:
        - {mountPath: /opt/coredump, $patch: delete}
        - {mountPath: /host/proc/sys/kernel, $patch: delete}
        - {mountPath: /host/proc/sys/fs/suid_dumpable, $patch: delete}
        - {mountPath: /run/containerd, $patch: delete}
        - {mountPath: /host/run, $patch: delete}
        - {mountPath: /var/log/pods, $patch: delete}
      volumes:
      - {name: host-dir, $patch: delete}
      - {name: kernel-settings, $patch: delete}
      - {name: suid-dumpable, $patch: delete}
      - {name: runtime, $patch: delete}
      - {name: other-runtimes, $patch: delete}
      - {name: logs, $patch: delete}
