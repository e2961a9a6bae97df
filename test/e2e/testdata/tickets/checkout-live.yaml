apiVersion: apps/v1
kind: Deployment
metadata: {name: checkout-live, labels: {team: payments}, annotations: {kubernetes.io/change-cause: "deploy abc1234"}}
spec:
  replicas: 1
  selector: {matchLabels: {app: checkout-live}}
  template:
    metadata: {labels: {app: checkout-live, team: payments}, annotations: {org.opencontainers.image.revision: abc1234def, org.opencontainers.image.source: "https://git.example.com/shop/shop"}}
    spec:
      terminationGracePeriodSeconds: 3
      containers:
      - {name: app, image: "registry.example.com/user/checkout:1.0.0", imagePullPolicy: Never, command: [/app/checkout], env: [{name: MODE, value: "deadlock"}], resources: {limits: {memory: 64Mi}}, livenessProbe: {exec: {command: [/app/checkout, probe]}, periodSeconds: 5, timeoutSeconds: 10, failureThreshold: 3}}
