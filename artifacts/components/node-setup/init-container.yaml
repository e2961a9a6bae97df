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
        env:
        - name: COREDUMP_NODE_SETUP
          value: "true"
      initContainers:
      - name: node-setup
        image: docker.io/library/busybox:1.37
        command:
        - sh
        - -ec
        - |
          chmod 1777 /var/coredump
          IFS= read -r earlier < /proc/sys/kernel/core_pattern
          # Saves the pattern for "nodehandler uninstall", unless it is from this project. A
          # container cannot restore a socket either.
          case $earlier in
          '/var/coredump/core-%e-%t-%p-%s' | '|'*/corepipe-* | @*) ;;
          *) printf '%s\n' "$earlier" > /run/coredump/core_pattern || true ;;
          esac
          echo '/var/coredump/core-%e-%t-%p-%s' > /proc/sys/kernel/core_pattern
        securityContext:
          privileged: true
        resources:
          requests: {cpu: 10m, memory: 16Mi}
          limits: {memory: 32Mi}
        volumeMounts:
        - name: dumps
          mountPath: /var/coredump
        - name: saved-pattern
          mountPath: /run/coredump
      volumes:
      - name: saved-pattern
        hostPath:
          path: /run/coredump
          type: DirectoryOrCreate
