# A Rollout whose step "analysis" runs the template in analysis.yaml. If the new pods crash or do
# not become ready, Argo Rollouts aborts the rollout and returns to the stable version.
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata:
  name: checkout
  namespace: shop
spec:
  replicas: 10
  selector:
    matchLabels: {app: checkout}
  template:
    metadata:
      labels: {app: checkout}
    spec:
      containers:
      - name: app
        image: registry.example.com/shop/checkout:1.14.2
  strategy:
    canary:
      steps:
      - setWeight: 20
      - analysis:
          templates:
          - templateName: crashes
          args:
          - name: workload
            value: rollout/checkout
