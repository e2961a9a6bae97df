# Generated from artifacts/helm/coredump/templates/uninstall.yaml by make update-manifests.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: coredump-uninstall
  namespace: coredump-uninstall
automountServiceAccountToken: false
---
# Restores the original kernel settings of each node, and removes corepipe and the directories. The
# pods wait until the node handler has stopped.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: coredump-uninstall
  namespace: coredump-uninstall
  labels:
    app.kubernetes.io/name: coredump-uninstall
    app.kubernetes.io/part-of: coredump
spec:
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 100%
  selector:
    matchLabels:
      app.kubernetes.io/name: coredump-uninstall
  template:
    metadata:
      labels:
        app.kubernetes.io/name: coredump-uninstall
        app.kubernetes.io/part-of: coredump
    spec:
      serviceAccountName: coredump-uninstall
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 5
      # All nodes with a node handler.
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
      - operator: Exists
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values:
                - fargate
              - key: type
                operator: NotIn
                values:
                - virtual-kubelet
      securityContext:
        seccompProfile:
          type: RuntimeDefault
      # The pod becomes ready when the node is restored. After a failure, the container logs the
      # reason and starts again.
      initContainers:
      - name: uninstall
        image: coredump.invalid/nodehandler:v0.14.0
        args:
        - uninstall
        - --host-root=/host
        - --proc-sys=/host/proc/sys
        - /var/coredump
        resources: &resources
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 64Mi}
        securityContext:
          # The files in the dump directory can belong to any user, for example after a pod has run
          # "chown -R" on it. DAC_OVERRIDE and FOWNER are needed to read and remove them.
          runAsUser: 0
          runAsGroup: 0
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
            add: [DAC_OVERRIDE, FOWNER]
        # The parent directories. A mounted directory cannot be removed itself.
        volumeMounts:
        - {name: parent-0, mountPath: /host/opt}
        - {name: parent-1, mountPath: /host/run}
        - {name: parent-2, mountPath: /host/var}
        - {name: kernel-settings, mountPath: /host/proc/sys/kernel}
        - {name: fs-settings, mountPath: /host/proc/sys/fs}
      # The containers of a DaemonSet must not end, so this one waits until the DaemonSet is
      # deleted.
      containers:
      - name: wait
        image: coredump.invalid/nodehandler:v0.14.0
        args: [uninstall, --wait]
        resources: *resources
        securityContext:
          runAsUser: 65532
          runAsGroup: 65532
          runAsNonRoot: true
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
      volumes:
      - {name: parent-0, hostPath: {path: /opt, type: Directory}}
      - {name: parent-1, hostPath: {path: /run, type: Directory}}
      - {name: parent-2, hostPath: {path: /var, type: Directory}}
      - {name: kernel-settings, hostPath: {path: /proc/sys/kernel, type: Directory}}
      - {name: fs-settings, hostPath: {path: /proc/sys/fs, type: Directory}}
