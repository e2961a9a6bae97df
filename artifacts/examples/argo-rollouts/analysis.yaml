# An AnalysisTemplate for Argo Rollouts that runs "kubectl coredump gate" in the cluster.
# "make push" publishes the image. Replace its registry and tag, and the namespace shop.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: coredump-gate
  namespace: shop
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: coredump-gate
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: view
subjects:
- kind: ServiceAccount
  name: coredump-gate
  namespace: shop
---
apiVersion: argoproj.io/v1alpha1
kind: AnalysisTemplate
metadata:
  name: crashes
  namespace: shop
spec:
  args:
  - name: workload
  metrics:
  - name: crashes
    initialDelay: 2m
    interval: 2m
    count: 3
    provider:
      job:
        spec:
          backoffLimit: 3
          podFailurePolicy:
            rules:
            - action: FailJob # without a retry if the new version crashes
              onExitCodes:
                operator: In
                values: [8]
          template:
            spec:
              serviceAccountName: coredump-gate
              restartPolicy: Never
              containers:
              - name: gate
                image: registry.example.com/coredump/kubectl-coredump:v0.3.0
                args: [gate, "{{args.workload}}"]
                resources:
                  requests: {cpu: 10m, memory: 64Mi}
                  limits: {memory: 256Mi}
                securityContext:
                  allowPrivilegeEscalation: false
                  capabilities: {drop: [ALL]}
                  readOnlyRootFilesystem: true
                  runAsNonRoot: true
                  seccompProfile: {type: RuntimeDefault}
