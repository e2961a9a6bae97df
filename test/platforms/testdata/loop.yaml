# A Deployment with a pod on each of two nodes. Each pod fails three times, and then runs.
apiVersion: apps/v1
kind: Deployment
metadata: {name: loop}
spec:
  replicas: 2
  selector:
    matchLabels: {app: loop}
  template:
    metadata:
      labels: {app: loop}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {app: loop}
      containers:
      - name: app
        image: test.invalid/busybox:1
        command:
        - sh
        - -c
        - |
          for n in 1 2 3; do
            [ -e /state/$n ] || { : >/state/$n; echo DATABASE_URL is not set >&2; exit 1; }
          done
          : >/state/ready
          exec sleep 9999
        readinessProbe:
          exec: {command: [sh, -c, 'test -e /state/ready']}
          periodSeconds: 2
          timeoutSeconds: 10
        volumeMounts: [{name: state, mountPath: /state}]
      volumes: [{name: state, emptyDir: {}}]
