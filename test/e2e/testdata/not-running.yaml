# The workloads of TestGateNeverPassesWhatDoesNotRun.
apiVersion: apps/v1
kind: Deployment
metadata: {name: typo}
spec:
  selector: {matchLabels: {app: typo}}
  template:
    metadata: {labels: {app: typo}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: registry.example.com/shell:1
        imagePullPolicy: Never
        command: [sleep, "600"]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: no-secret}
spec:
  selector: {matchLabels: {app: no-secret}}
  template:
    metadata: {labels: {app: no-secret}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: registry.example.com/shell:1
        imagePullPolicy: Never
        command: [sleep, "600"]
        envFrom: [{secretRef: {name: absent}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: no-volume}
spec:
  selector: {matchLabels: {app: no-volume}}
  template:
    metadata: {labels: {app: no-volume}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: v, secret: {secretName: absent}}]
      containers:
      - name: app
        image: registry.example.com/shell:1
        imagePullPolicy: Never
        command: [sleep, "600"]
        volumeMounts: [{name: v, mountPath: /v}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: nowhere}
spec:
  selector: {matchLabels: {app: nowhere}}
  template:
    metadata: {labels: {app: nowhere}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {shelf: none}
      containers:
      - name: app
        image: registry.example.com/shell:1
        imagePullPolicy: Never
        command: [sleep, "600"]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: probe}
spec:
  selector: {matchLabels: {app: probe}}
  template:
    metadata: {labels: {app: probe}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: registry.example.com/shell:1
        imagePullPolicy: Never
        command: [sh, -c, 'echo password; trap "exit 0" TERM; sleep 600 & wait']
        livenessProbe: {tcpSocket: {port: 81}, periodSeconds: 2}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: late}
spec:
  selector: {matchLabels: {app: late}}
  template:
    metadata: {labels: {app: late}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: v, emptyDir: {}}]
      containers:
      - name: app
        image: registry.example.com/shell:1
        imagePullPolicy: Never
        command: [sh, -c, 'for n in 1 2 3; do [ -e /v/$n ] || { : >/v/$n; exit 1; }; done; sleep 600']
        volumeMounts: [{name: v, mountPath: /v}]
