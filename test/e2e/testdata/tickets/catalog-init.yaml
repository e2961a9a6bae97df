apiVersion: apps/v1
kind: Deployment
metadata: {name: catalog-init, labels: {team: payments}, annotations: {kubernetes.io/change-cause: "deploy abc1234"}}
spec:
  replicas: 1
  selector: {matchLabels: {app: catalog-init}}
  template:
    metadata: {labels: {app: catalog-init, team: payments}, annotations: {org.opencontainers.image.revision: abc1234def, org.opencontainers.image.source: "https://git.example.com/shop/shop"}}
    spec:
      terminationGracePeriodSeconds: 3
      containers:
      - {name: app, image: "registry.example.com/user/catalog:2.0.0", imagePullPolicy: Never, command: [/usr/bin/python3, /app/app.py], env: [{name: MODE, value: ""}], resources: {limits: {memory: 64Mi}}}
      initContainers: [{name: migrate, image: 'registry.example.com/user/catalog:2.0.0', imagePullPolicy: Never, command: [/usr/bin/python3, /app/app.py], env: [{name: MODE, value: migrate}], resources: {limits: {memory: 64Mi}}}]
