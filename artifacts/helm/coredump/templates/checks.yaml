{{- include "coredump.checkQuantities" . }}
{{- /* hostPath volumes require the Pod Security level "privileged". */}}
{{- $label := "pod-security.kubernetes.io/enforce" }}
{{- $namespace := lookup "v1" "Namespace" "" .Release.Namespace }}
{{- $level := dig "metadata" "labels" $label "privileged" ($namespace | default dict) }}
{{- if ne $level "privileged" }}
{{- fail (printf "the node handler cannot run in the namespace %s, which has the Pod Security level %s. To allow it, run: kubectl label --overwrite namespace %s %s=privileged" .Release.Namespace $level .Release.Namespace $label) }}
{{- end }}
