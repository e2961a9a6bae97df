{{- $scope := merge (dict "program" "nodehandler") . }}
{{- $capture := .Values.capture }}
{{- $parents := list (dir $capture.dumpDir) (dir $capture.hostDir) "/run" | uniq | sortAlpha }}
{{- /* In mode file, the dump directory stays, because pods do not start without it. */}}
{{- $file := eq $capture.mode "file" }}
{{- if $file }}
{{- $parents = list "/run" }}
{{- end }}
{{- if include "coredump.changesKernel" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: coredump-uninstall
  namespace: {{ .Release.Namespace }}
  annotations: {helm.sh/hook: post-delete, helm.sh/hook-weight: "0", helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
automountServiceAccountToken: false
---
# Restores the original kernel settings of each node, and removes corepipe and the directories. The
# pods wait until the node handler has stopped.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: coredump-uninstall
  namespace: {{ .Release.Namespace }}
  annotations: {helm.sh/hook: post-delete, helm.sh/hook-weight: "1", helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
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
      {{- include "coredump.podMetadata" (merge (dict "name" "uninstall" "program" "nodehandler") .) | nindent 6 }}
    spec:
      serviceAccountName: coredump-uninstall
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 5
      # All nodes with a node handler.
      {{- include "coredump.scheduling" $scope | nindent 6 }}
      securityContext:
        seccompProfile:
          type: RuntimeDefault
        {{- with .Values.nodehandler.seLinuxOptions }}
        seLinuxOptions:
          {{- toYaml . | nindent 10 }}
        {{- end }}
      # The pod becomes ready when the node is restored. After a failure, the container logs the
      # reason and starts again.
      initContainers:
      - name: uninstall
        image: {{ include "coredump.image" $scope }}
        {{- with .Values.image.pullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
        args:
        - uninstall
        - --host-root=/host
        - --proc-sys=/host/proc/sys
        {{- if ne $capture.hostDir "/opt/coredump" }}
        - --host-dir={{ $capture.hostDir }}
        {{- end }}
        - {{ $capture.dumpDir }}
        resources: &resources
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 64Mi}
        securityContext:
          {{- if $file }}
          # Like node-setup, because SELinux can deny other containers the kernel settings.
          privileged: true
          runAsUser: 0
          runAsGroup: 0
          readOnlyRootFilesystem: true
          {{- else }}
          # The files in the dump directory can belong to any user, for example after a pod has run
          # "chown -R" on it. DAC_OVERRIDE and FOWNER are needed to read and remove them.
          runAsUser: 0
          runAsGroup: 0
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
            add: [DAC_OVERRIDE, FOWNER]
          {{- end }}
        # The parent directories. A mounted directory cannot be removed itself.
        volumeMounts:
        {{- range $i, $path := $parents }}
        - {name: parent-{{ $i }}, mountPath: {{ clean (print "/host" $path) }}}
        {{- end }}
        - {name: kernel-settings, mountPath: /host/proc/sys/kernel}
        - {name: fs-settings, mountPath: /host/proc/sys/fs}
      # The containers of a DaemonSet must not end, so this one waits until the DaemonSet is
      # deleted.
      containers:
      - name: wait
        image: {{ include "coredump.image" $scope }}
        {{- with .Values.image.pullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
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
      {{- range $i, $path := $parents }}
      - {name: parent-{{ $i }}, hostPath: {path: {{ $path }}, type: Directory}}
      {{- end }}
      - {name: kernel-settings, hostPath: {path: /proc/sys/kernel, type: Directory}}
      - {name: fs-settings, hostPath: {path: /proc/sys/fs, type: Directory}}
{{- end }}
