# Shape of: liveness.yaml with a server that handles SIGTERM, as in kubernetes/kubernetes#109537
# Happens: the liveness probe asks for a path that does not exist. nginx stops cleanly, with code 0, again and
#   again.
# Right: the kubelet restarts the container because its liveness probe fails with 404.
apiVersion: v1
kind: ConfigMap
metadata: {name: probe-graceful}
data:
  nginx.conf: |
    daemon off;
    pid /tmp/nginx.pid;
    events {}
    http { access_log off; server { listen 127.0.0.1:8080; return 404; } }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: probe-graceful}
spec:
  selector: {matchLabels: {app: probe-graceful}}
  template:
    metadata: {labels: {app: probe-graceful}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 5
      securityContext: {runAsUser: 1000, runAsGroup: 1000}
      containers:
      - name: app
        image: registry.example.com/reports-base:1
        imagePullPolicy: Never
        command: ["nginx", "-e", "stderr", "-c", "/app/nginx.conf"]
        resources: {limits: {memory: 64Mi}}
        workingDir: /app
        volumeMounts: [{name: src, mountPath: /app}, {name: lib, mountPath: /var/lib/nginx}]
        livenessProbe: {exec: {command: [curl, -sSf, 'http://127.0.0.1:8080/health']}, timeoutSeconds: 6, periodSeconds: 5}
      volumes: [{name: src, configMap: {name: probe-graceful}}, {name: lib, emptyDir: {}}]
