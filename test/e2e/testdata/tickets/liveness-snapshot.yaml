# liveness.yaml with the annotation for snapshots.
# Shape of: mattrobinsonsre/terrapod#228
# Happens: a synchronous call blocks the event loop of FastAPI. The probes time out, and the kubelet kills the
#   container with 137. The place is ours.
# Right: the liveness probe failed, because the loop was blocked in unpack_state (api.py).
apiVersion: v1
kind: ConfigMap
metadata: {name: liveness-snapshot}
data:
  api.py: |
    import fastapi, time
    app = fastapi.FastAPI()
    def unpack_state():
        time.sleep(600)
    @app.get("/health")
    async def health(): return "ok"
    @app.get("/state")
    async def state(): unpack_state()
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: liveness-snapshot}
spec:
  selector: {matchLabels: {app: liveness-snapshot}}
  template:
    metadata: {labels: {app: liveness-snapshot}, annotations: {coredump.example.io/snapshot: 'app,unready'}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 5
      securityContext: {runAsUser: 1000, runAsGroup: 1000}
      containers:
      - name: app
        image: registry.example.com/reports-base:1
        imagePullPolicy: Never
        command: ["python3", "-m", "uvicorn", "--host", "127.0.0.1", "--port", "8000", "--no-access-log", "api:app"]
        resources: {limits: {memory: 256Mi}}
        workingDir: /app
        volumeMounts: [{name: src, mountPath: /app}]
        startupProbe: {exec: {command: [curl, -sf, -m, '3', 'http://127.0.0.1:8000/health']}, timeoutSeconds: 6, periodSeconds: 5, failureThreshold: 30}
        readinessProbe: {exec: {command: [curl, -sf, -m, '3', 'http://127.0.0.1:8000/health']}, timeoutSeconds: 6, periodSeconds: 5, failureThreshold: 2}
        livenessProbe: {exec: {command: [curl, -sf, -m, '3', 'http://127.0.0.1:8000/health']}, timeoutSeconds: 6, periodSeconds: 5, failureThreshold: 5}
      - name: client
        image: registry.example.com/reports-base:1
        imagePullPolicy: Never
        command: [sh, -c, 'sleep 45; while :; do curl -s -m 100 http://127.0.0.1:8000/state; sleep 60; done']
        resources: {limits: {memory: 32Mi}}
      volumes: [{name: src, configMap: {name: liveness-snapshot}}]
