{{- if include "coredump.changesKernel" . }}
{{- /* Helm waits only for Jobs. This one waits until the DaemonSet has restored all nodes. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: coredump-uninstall
  namespace: {{ .Release.Namespace }}
  annotations: {helm.sh/hook: post-delete, helm.sh/hook-weight: "0", helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
rules:
- apiGroups: [apps]
  resources: [daemonsets]
  resourceNames: [coredump-uninstall]
  verbs: [get]
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
{{- if include "coredump.openshift" . }}
- apiGroups: [security.openshift.io]
  resources: [securitycontextconstraints]
  resourceNames: [privileged]
  verbs: [use]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: coredump-uninstall
  namespace: {{ .Release.Namespace }}
  annotations: {helm.sh/hook: post-delete, helm.sh/hook-weight: "0", helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: coredump-uninstall
subjects:
- kind: ServiceAccount
  name: coredump-uninstall
  namespace: {{ .Release.Namespace }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: coredump-uninstall
  namespace: {{ .Release.Namespace }}
  annotations:
    helm.sh/hook: post-delete
    helm.sh/hook-weight: "2"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
    helm.sh/hook-output-log-policy: hook-succeeded,hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      {{- include "coredump.podMetadata" (merge (dict "name" "uninstall-wait" "program" "gc") .) | nindent 6 }}
    spec:
      serviceAccountName: coredump-uninstall
      automountServiceAccountToken: true
      restartPolicy: Never
      {{- include "coredump.scheduling" (merge (dict "program" "gc" "hook" true) .) | nindent 6 }}
      {{- include "coredump.restrictedPod" . | nindent 6 }}
      containers:
      - name: wait
        image: {{ include "coredump.image" (merge (dict "program" "nodehandler") .) }}
        {{- with .Values.image.pullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
        args: [uninstall, --await-daemonset={{ .Release.Namespace }}/coredump-uninstall]
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 64Mi}
        {{- include "coredump.restrictedContainer" . | nindent 8 }}
{{- end }}
