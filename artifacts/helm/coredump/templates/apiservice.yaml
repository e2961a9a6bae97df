{{- $service := printf "coredump-apiserver.%s.svc" .Release.Namespace }}
{{- $secret := .Values.tls.existingSecret | default "coredump-apiserver-tls" }}
{{- include "coredump.checkExistingSecret" (merge (dict "section" "tls") .) }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace $secret).data | default dict }}
{{- $caBundle := include "coredump.caBundle" . }}
{{- if not (or .Values.tls.existingSecret .Values.tls.certManager) }}
{{- if not (and $caBundle (index $stored "tls.crt") (index $stored "tls.key")) }}
{{- $ca := genCA "coredump-ca" 3650 }}
{{- $cert := genSignedCert $service nil (list $service (printf "%s.cluster.local" $service)) 3650 $ca }}
{{- $stored = dict "tls.crt" ($cert.Cert | b64enc) "tls.key" ($cert.Key | b64enc) }}
{{- $caBundle = $ca.Cert | b64enc }}
{{- end }}
# The serving certificate of the API server. Upgrades keep it. To renew it, delete this Secret
# before an upgrade.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  namespace: {{ .Release.Namespace }}
type: kubernetes.io/tls
data:
  ca.crt: {{ $caBundle }}
  tls.crt: {{ index $stored "tls.crt" }}
  tls.key: {{ index $stored "tls.key" }}
---
{{- end }}
# The aggregated API. kube-apiserver requires spec.caBundle to verify the connection.
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: v1alpha1.coredump.example.io
  {{- if .Values.tls.certManager }}
  annotations:
    cert-manager.io/inject-ca-from: {{ .Release.Namespace }}/coredump-apiserver
  {{- end }}
spec:
  group: coredump.example.io
  version: v1alpha1
  groupPriorityMinimum: 500
  versionPriority: 50
  service:
    namespace: {{ .Release.Namespace }}
    name: coredump-apiserver
    port: 443
  {{- if and $caBundle (not .Values.tls.certManager) }}
  caBundle: {{ $caBundle }}
  {{- end }}
