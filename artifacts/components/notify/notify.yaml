# Generated from artifacts/helm/coredump/templates/notify.yaml by make update-manifests.
---
# Allows Prometheus to read the metrics, and notify to reach Alertmanager. The policy "egress"
# allows DNS and the Kubernetes API.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: notify
  namespace: coredump-system
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: coredump-notify
  policyTypes: [Ingress, Egress]
  ingress:
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
    ports:
    - {protocol: TCP, port: http}
  egress:
  - ports:
    - {protocol: TCP, port: 9093}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: coredump-notify
  namespace: coredump-system
automountServiceAccountToken: false
---
# notify compares the revisions of workloads. The role view would also let it read logs.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: coredump-notify
rules:
- apiGroups: [apps]
  resources: [deployments, replicasets, statefulsets, daemonsets, controllerrevisions]
  verbs: [list]
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: coredump-notify
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: coredump-notify
subjects:
- kind: ServiceAccount
  name: coredump-notify
  namespace: coredump-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: coredump-notify-viewer
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: coredump-viewer
subjects:
- kind: ServiceAccount
  name: coredump-notify
  namespace: coredump-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: coredump-notify
  namespace: coredump-system
  labels:
    app.kubernetes.io/name: coredump-notify
    app.kubernetes.io/part-of: coredump
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: coredump-notify
  template:
    metadata:
      labels:
        app.kubernetes.io/name: coredump-notify
        app.kubernetes.io/part-of: coredump
    spec:
      serviceAccountName: coredump-notify
      automountServiceAccountToken: true
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: notify
        image: coredump.invalid/kubectl-coredump:v0.14.0
        args:
        - notify
        - "--alertmanager=http://alertmanager.invalid:9093"
        - --all-namespaces
        - --credentials=/etc/coredump/alertmanager
        - --cluster-name=$(CLUSTER_NAME)
        - --listen=:8080
        env:
        - name: CLUSTER_NAME
          valueFrom:
            configMapKeyRef: {name: coredump, key: CLUSTER_NAME}
        - name: GOMEMLIMIT
          value: "400MiB"
        ports:
        - name: http
          containerPort: 8080
        livenessProbe:
          httpGet: {path: /metrics, port: http}
          timeoutSeconds: 5
          failureThreshold: 6
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 10m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: alertmanager
          mountPath: /etc/coredump/alertmanager
          readOnly: true
      volumes:
      - name: alertmanager
        secret:
          secretName: coredump-notify
          optional: true
          defaultMode: 0440
