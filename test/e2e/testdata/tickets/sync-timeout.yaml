# Shape of: benoitc/gunicorn#1801
# Happens: a request hangs. gunicorn sends SIGABRT, which the default worker turns into an exit. The container
#   continues.
# Right: gunicorn aborted the worker while it waited in load_rates (api.py).
apiVersion: v1
kind: ConfigMap
metadata: {name: sync-timeout}
data:
  api.py: |
    import flask, socket
    app = flask.Flask(__name__)
    @app.get("/rates")
    def load_rates():
        slow = socket.create_server(("127.0.0.1", 0))  # never answers
        return socket.create_connection(slow.getsockname()).recv(100)
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: sync-timeout}
spec:
  selector: {matchLabels: {app: sync-timeout}}
  template:
    metadata: {labels: {app: sync-timeout}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 5
      securityContext: {runAsUser: 1000, runAsGroup: 1000}
      containers:
      - name: app
        image: registry.example.com/reports-base:1
        imagePullPolicy: Never
        command: ["gunicorn", "-b", "127.0.0.1:8000", "-t", "15", "api:app"]
        resources: {limits: {memory: 256Mi}}
        workingDir: /app
        volumeMounts: [{name: src, mountPath: /app}]
      - name: client
        image: registry.example.com/reports-base:1
        imagePullPolicy: Never
        command: [sh, -c, 'sleep 15; while :; do curl -s -m 100 http://127.0.0.1:8000/rates; sleep 5; done']
        resources: {limits: {memory: 32Mi}}
      volumes: [{name: src, configMap: {name: sync-timeout}}]
