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
    provider:
      job:
        spec:
          backoffLimit: 3
          podFailurePolicy:
            rules:
            - action: FailJob # without a retry if the new version is not ready in time, or crashes
              onExitCodes:
                operator: In
                values: [4, 8]
          template:
            spec:
              serviceAccountName: coredump-gate
              restartPolicy: Never
              containers:
              - name: gate
                image: registry.example.com/coredump/kubectl-coredump:v0.14.0
                # The new pods have ten minutes to become ready, and must then run for five.
                args: [gate, "{{args.workload}}", --wait=5m, --timeout=10m]
                resources:
                  requests: {cpu: 10m, memory: 64Mi}
                  limits: {memory: 256Mi}
                securityContext:
                  allowPrivilegeEscalation: false
                  capabilities: {drop: [ALL]}
                  readOnlyRootFilesystem: true
                  runAsNonRoot: true
                  seccompProfile: {type: RuntimeDefault}
