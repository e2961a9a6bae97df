# Uses the serving certificate of ../../make-certs.sh:
#
#   artifacts/make-certs.sh artifacts/overlays/self-signed/certs
#   kubectl apply -k artifacts/overlays/self-signed
#
# To replace the certificate, run both commands again. They keep the certificate authority, which is
# valid for ten years, and replace the pods one after the other.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
- ../../base

secretGenerator:
- name: coredump-apiserver-tls
  namespace: coredump-system
  type: kubernetes.io/tls
  files:
  - certs/ca.crt
  - certs/tls.crt
  - certs/tls.key

replacements:
- source: {kind: Secret, name: coredump-apiserver-tls, fieldPath: "data.[ca.crt]"}
  targets:
  - select: {kind: APIService}
    fieldPaths: [spec.caBundle]
    options: {create: true}
