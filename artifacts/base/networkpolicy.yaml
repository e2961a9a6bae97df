# Generated from artifacts/helm/coredump/templates/networkpolicy.yaml by make update-manifests.
---
# Denies all connections of the project's pods except those of the following policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: default-deny
  namespace: coredump-system
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/part-of: coredump
  policyTypes: [Ingress, Egress]
---
# No selector matches kube-apiserver, because it uses the address of its node or is outside of the
# cluster. This port is therefore open to all clients. Only kube-apiserver has the certificate to
# act for other users.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: apiserver-ingress
  namespace: coredump-system
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: coredump-apiserver
  policyTypes: [Ingress]
  ingress:
  - ports:
    - {protocol: TCP, port: https}
---
# Allows the namespace of Prometheus to read metrics. Probes come from the node, to which a
# NetworkPolicy does not apply.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: nodehandler-ingress
  namespace: coredump-system
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: coredump-nodehandler
  policyTypes: [Ingress]
  ingress:
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
    ports:
    - {protocol: TCP, port: http}
---
# Allows DNS, the store (443) and the usual ports of kube-apiserver: 443, 6443, 8443 (minikube) and
# 16443 (MicroK8s). Add a port if one of them, a proxy or a Pushgateway uses another one.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: egress
  namespace: coredump-system
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/part-of: coredump
  policyTypes: [Egress]
  egress:
  - ports:
    - {protocol: UDP, port: 53}
    - {protocol: TCP, port: 53}
    - {protocol: TCP, port: 443}
    - {protocol: TCP, port: 6443}
    - {protocol: TCP, port: 8443}
    - {protocol: TCP, port: 16443}
