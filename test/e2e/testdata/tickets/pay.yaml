apiVersion: apps/v1
kind: Deployment
metadata: {name: pay, labels: {team: payments}, annotations: {kubernetes.io/change-cause: "deploy abc1234"}}
spec:
  replicas: 1
  selector: {matchLabels: {app: pay}}
  template:
    metadata: {labels: {app: pay, team: payments}, annotations: {org.opencontainers.image.revision: abc1234def, org.opencontainers.image.source: "https://git.example.com/shop/shop"}}
    spec:
      terminationGracePeriodSeconds: 3
      containers:
      - {name: app, image: "registry.example.com/user/checkout:1.0.0", imagePullPolicy: Never, command: [/app/checkout], env: [{name: MODE, value: "env"}], resources: {limits: {memory: 64Mi}}}
