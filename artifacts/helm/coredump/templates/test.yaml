{{- /*
"helm test": one pod exits with 1, and a second one waits for the record of that exit.

Helm 3 fails with --logs if a hook is no pod or is already deleted. So the account and its role are
no hooks, and the pods remain. They make the account their owner, and are deleted with it.
*/}}
{{- $exits := or (include "coredump.features" . | fromYaml).exits (has "--capture-exits" (.Values.nodehandler.extraArgs | default list)) }}
{{- $image := include "coredump.image" (merge (dict "program" "nodehandler") .) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: coredump-test
  namespace: {{ .Release.Namespace }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: coredump-test
  namespace: {{ .Release.Namespace }}
rules:
- apiGroups: [coredump.example.io]
  resources: [podcrashes]
  verbs: [list]
# The pods find the node handler of a node.
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
# They set their owner. On OpenShift, that also requires the permission to delete them.
- apiGroups: [""]
  resources: [pods]
  resourceNames: [coredump-test, coredump-test-exit]
  verbs: [get, patch{{ if include "coredump.openshift" . }}, delete{{ end }}]
- apiGroups: [""]
  resources: [serviceaccounts]
  resourceNames: [coredump-test]
  verbs: [get]
{{- if include "coredump.openshift" . }}
- apiGroups: [security.openshift.io]
  resources: [securitycontextconstraints]
  resourceNames: [nonroot-v2]
  verbs: [use]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: coredump-test
  namespace: {{ .Release.Namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: coredump-test
subjects:
- kind: ServiceAccount
  name: coredump-test
  namespace: {{ .Release.Namespace }}
{{- if $exits }}
---
# The exit belongs to the workload pod/one-off-tasks, and so causes no alert. In a Job, it would.
apiVersion: v1
kind: Pod
metadata:
  name: coredump-test-exit
  namespace: {{ .Release.Namespace }}
  {{- $annotations := dict "helm.sh/hook" "test" "helm.sh/hook-weight" "0" "coredump.example.io/capture" "enabled" }}
  {{- include "coredump.podMetadata" (merge (dict "name" "test-exit" "program" "nodehandler" "annotations" $annotations) .) | nindent 2 }}
spec:
  serviceAccountName: coredump-test
  automountServiceAccountToken: true
  # Helm stops at a failed pod, so the container succeeds in its second run.
  restartPolicy: OnFailure
  {{- include "coredump.scheduling" (merge (dict "program" "nodehandler") .) | nindent 2 }}
  {{- include "coredump.restrictedPod" . | nindent 2 }}
  containers:
  - name: exit
    image: {{ $image }}
    {{- with .Values.image.pullPolicy }}
    imagePullPolicy: {{ . }}
    {{- end }}
    args: [check, --exit-once=/state/exited, {{ .Release.Namespace | quote }}]
    resources:
      requests: {cpu: 10m, memory: 32Mi}
      limits: {memory: 64Mi}
    {{- include "coredump.restrictedContainer" . | nindent 4 }}
    volumeMounts:
    - {name: state, mountPath: /state}
  volumes:
  - {name: state, emptyDir: {sizeLimit: 1Mi}}
{{- end }}
---
apiVersion: v1
kind: Pod
metadata:
  name: coredump-test
  namespace: {{ .Release.Namespace }}
  {{- $annotations := dict "helm.sh/hook" "test" "helm.sh/hook-weight" "1" "helm.sh/hook-output-log-policy" "hook-failed" }}
  {{- include "coredump.podMetadata" (merge (dict "name" "test" "program" "gc" "annotations" $annotations) .) | nindent 2 }}
spec:
  serviceAccountName: coredump-test
  automountServiceAccountToken: true
  restartPolicy: Never
  {{- include "coredump.scheduling" (merge (dict "program" "gc" "hook" true) .) | nindent 2 }}
  {{- include "coredump.restrictedPod" . | nindent 2 }}
  containers:
  - name: check
    image: {{ $image }}
    {{- with .Values.image.pullPolicy }}
    imagePullPolicy: {{ . }}
    {{- end }}
    args: [check, {{ if $exits }}--await-record, {{ end }}{{ .Release.Namespace | quote }}]
    resources:
      requests: {cpu: 10m, memory: 32Mi}
      limits: {memory: 64Mi}
    {{- include "coredump.restrictedContainer" . | nindent 4 }}
