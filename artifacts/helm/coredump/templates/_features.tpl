{{/*
The optional features that are turned on, as YAML: by their own values, or by "recommended" if the
mode has them. artifacts/components/recommended is the same for kustomize.
*/}}
{{- define "coredump.features" -}}
{{- $capture := .Values.capture }}
{{- $none := eq $capture.mode "none" }}
{{- $recommended := and (not (empty .Values.recommended)) (ne $capture.mode "file") }}
storeModules: {{ and (not $none) (or $capture.storeModules $recommended) }}
exits: {{ or $capture.exits $recommended $none }}
exitLogs: {{ or $capture.exitLogs $recommended }}
maxRecordsPerGroup: {{ or (int64 .Values.retention.maxRecordsPerGroup) (and $recommended 20) 0 }}
{{- end }}
