apiVersion: apps/v1
kind: Deployment
metadata: {name: cart-db, labels: {team: payments}, annotations: {kubernetes.io/change-cause: "deploy abc1234"}}
spec:
  replicas: 1
  selector: {matchLabels: {app: cart-db}}
  template:
    metadata: {labels: {app: cart-db, team: payments}, annotations: {org.opencontainers.image.revision: abc1234def, org.opencontainers.image.source: "https://git.example.com/shop/shop"}}
    spec:
      terminationGracePeriodSeconds: 3
      containers:
      - {name: app, image: "registry.example.com/user/cart:3.0.0", imagePullPolicy: Never, command: [/usr/bin/node, /app/server.js], env: [{name: MODE, value: "db"}], resources: {limits: {memory: 128Mi}}}
