{{- /* artifacts/examples/claim-policy.yaml has the same rules, and another name, so both can exist. */}}
{{- if and (eq .Values.capture.mode "file") (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) }}
{{- $dir := .Values.capture.dumpDir }}
# Refuses a new PersistentVolume that gives a namespace another part of the dump directory than its
# own. It accepts a volume with the whole dump directory, which exposes all cores like a hostPath.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: coredump-volumes}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [persistentvolumes]}
  variables:
  - {name: path, expression: "object.spec.?hostPath.path.orValue('')"}
  - {name: owner, expression: "object.spec.?claimRef.namespace.orValue('')"}
  validations:
  - expression: >-
      !variables.path.matches('^{{ replace "." "[.]" $dir }}/+[^/]') || variables.owner != '' &&
      (variables.path + '/').startsWith('{{ $dir }}/' + variables.owner + '/')
    message: >-
      the hostPath must be {{ $dir }}/NAMESPACE or below it, with the namespace in claimRef.
      Otherwise, one namespace can read the cores of another
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: coredump-volumes}
spec: {policyName: coredump-volumes, validationActions: [Deny]}
{{- end }}
