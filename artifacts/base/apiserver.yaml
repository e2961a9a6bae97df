# Generated from artifacts/helm/coredump/templates/apiserver.yaml by make update-manifests.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: coredump-apiserver
  namespace: coredump-system
spec:
  maxUnavailable: 1 # unlike minAvailable, this allows "kubectl drain" with a single replica
  selector:
    matchLabels:
      app.kubernetes.io/name: coredump-apiserver
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: coredump-apiserver
  namespace: coredump-system
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: coredump-apiserver
rules:
# The server hides dumps of deleted namespaces from a new namespace with the same name. It compares
# the UIDs of the namespaces.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list]
# This repeats the permission of coredump-apiserver-auth-reader, because the field "namespace" of a
# kustomization moves that RoleBinding out of kube-system.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [extension-apiserver-authentication]
  verbs: [get, list, watch]
---
# Lets the server authenticate and authorize requests (TokenReview and SubjectAccessReview).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: coredump-apiserver-auth-delegator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
- kind: ServiceAccount
  name: coredump-apiserver
  namespace: coredump-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: coredump-apiserver
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: coredump-apiserver
subjects:
- kind: ServiceAccount
  name: coredump-apiserver
  namespace: coredump-system
---
# Lets the server read the certificate authority that identifies requests of kube-apiserver.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: coredump-apiserver-auth-reader
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: extension-apiserver-authentication-reader
subjects:
- kind: ServiceAccount
  name: coredump-apiserver
  namespace: coredump-system
---
apiVersion: v1
kind: Service
metadata:
  name: coredump-apiserver
  namespace: coredump-system
  labels:
    app.kubernetes.io/name: coredump-apiserver
spec:
  selector:
    app.kubernetes.io/name: coredump-apiserver
  ports:
  - name: https
    port: 443
    targetPort: https
---
# While an aggregated API is unavailable, no namespace in the cluster can be deleted. Two replicas
# on different nodes therefore also run during an update.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: coredump-apiserver
  namespace: coredump-system
  labels:
    app.kubernetes.io/name: coredump-apiserver
    app.kubernetes.io/part-of: coredump
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: coredump-apiserver
  template:
    metadata:
      labels:
        app.kubernetes.io/name: coredump-apiserver
        app.kubernetes.io/part-of: coredump
    spec:
      serviceAccountName: coredump-apiserver
      automountServiceAccountToken: true
      priorityClassName: coredump-system
      # Longer than --drain-timeout, the time for active downloads after SIGTERM.
      terminationGracePeriodSeconds: 330
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: coredump-apiserver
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
      - name: apiserver
        image: coredump.invalid/apiserver:v0.14.0
        args:
        - --store=$(COREDUMP_STORE)
        - --secure-port=8443
        - --tls-cert-file=/etc/coredump/tls/tls.crt
        - --tls-private-key-file=/etc/coredump/tls/tls.key
        - --max-concurrent-downloads=8
        - --stall-timeout=1m
        - --drain-timeout=5m
        env:
        # The Secret with the credentials of the store, unless the platform provides them. It
        # has the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "credentials" with a
        # file of the AWS SDKs.
        - name: COREDUMP_S3_CREDENTIALS
          value: /etc/coredump/s3
        - name: AWS_SHARED_CREDENTIALS_FILE
          value: /etc/coredump/s3/credentials
        # The server derives its memory budget and GOMEMLIMIT from the limit.
        - name: COREDUMP_MEMORY_LIMIT
          valueFrom:
            resourceFieldRef: {resource: limits.memory, divisor: "1"}
        envFrom:
        - configMapRef:
            name: coredump
        ports:
        - name: https
          containerPort: 8443
        startupProbe:
          httpGet: {scheme: HTTPS, path: /readyz, port: https}
          periodSeconds: 2
          failureThreshold: 60
        readinessProbe:
          httpGet: {scheme: HTTPS, path: /readyz, port: https}
          periodSeconds: 5
        livenessProbe:
          httpGet: {scheme: HTTPS, path: /livez, port: https}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 100m
            memory: 128Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: tls
          mountPath: /etc/coredump/tls
          readOnly: true
        - name: s3-credentials
          mountPath: /etc/coredump/s3
          readOnly: true
      volumes:
      - name: tls
        secret:
          secretName: coredump-apiserver-tls
          defaultMode: 0440
      - name: s3-credentials
        secret:
          secretName: coredump-apiserver-s3
          optional: true
          defaultMode: 0440
