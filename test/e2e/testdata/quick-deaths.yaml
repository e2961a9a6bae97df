# Before each end, a container appends the text of its expected record to a file, or "healthy". The
# label end says when the test may delete the pod. The test replaces ROUND and COUNTS.
# The first failure is followed at once by its consequence.
{apiVersion: v1, kind: Pod, metadata: {name: first-ROUND, labels: {end: ready}}, spec: {restartPolicy: Always, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "[ -e /state/again ] && { : >/state/ready; exec sleep 1000; }; [ -e /state/ran ] && { : >/state/again; echo 'exit code 1' >>/counts/$HOSTNAME; echo 'error: lock file exists'; exit 1; }; : >/state/ran; sleep 2; echo 'KeyError in charge (main.py:4), called from <module> (main.py:9)' >>/counts/$HOSTNAME; printf 'Traceback (most recent call last):\\n  File \"/app/main.py\", line 9, in <module>\\n  File \"/app/main.py\", line 4, in charge\\nKeyError: 1\\n' >&2; exit 1"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}],
    readinessProbe: {exec: {command: [sh, -c, "[ -e /state/ready ]"]}, periodSeconds: 1, timeoutSeconds: 60}}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: deleted-ROUND, labels: {end: deleted, delete: "yes"}}, spec: {restartPolicy: Always, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "[ -e /state/ran ] && { : >/state/ready; exec sleep 1000; }; : >/state/ran; sleep 1; echo 'exit code 1: connection refused' >>/counts/$HOSTNAME; echo FATAL connection refused; exit 1"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}]}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: on-failure-ROUND, labels: {end: ready}}, spec: {restartPolicy: OnFailure, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "[ -e /state/ran ] && { : >/state/ready; exec sleep 1000; }; : >/state/ran; echo 'exit code 1: connection refused' >>/counts/$HOSTNAME; echo FATAL connection refused; exit 1"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}],
    readinessProbe: {exec: {command: [sh, -c, "[ -e /state/ready ]"]}, periodSeconds: 1, timeoutSeconds: 60}}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: task-ROUND, labels: {end: failed}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "echo 'exit code 1: connection refused' >>/counts/$HOSTNAME; echo FATAL connection refused; exit 1"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}]}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: deleted-task-ROUND, labels: {end: deleted, delete: "yes"}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "echo 'exit code 1: connection refused' >>/counts/$HOSTNAME; echo FATAL connection refused; exit 1"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}]}]}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: ttl-ROUND}, spec: {backoffLimit: 0, ttlSecondsAfterFinished: 0, template: {
  metadata: {labels: {end: deleted}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "echo 'exit code 1: connection refused' >>/counts/$HOSTNAME; echo FATAL connection refused; exit 1"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}]}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: probed-ROUND}, spec: {backoffLimit: 0, ttlSecondsAfterFinished: 0, template: {
  metadata: {labels: {end: deleted}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "sleep 3; echo 'exit code 1: connection refused' >>/counts/$HOSTNAME; echo FATAL connection refused; exit 1"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}],
    livenessProbe: {exec: {command: [sh, -c, ":"]}, periodSeconds: 2, failureThreshold: 2, timeoutSeconds: 60}}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: message-ROUND}, spec: {backoffLimit: 0, template: {
  metadata: {labels: {end: failed}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "echo 'exit code 3' >>/counts/$HOSTNAME; echo no license >/dev/termination-log; exit 3"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}]}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: hung-ROUND}, spec: {backoffLimit: 0, template: {
  metadata: {labels: {end: failed}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "trap \"echo 'exit code 143: liveness probe failed' >>/counts/$HOSTNAME; exit 143\" TERM; sleep 1000 & wait"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}],
    livenessProbe: {tcpSocket: {port: 80}, periodSeconds: 1, failureThreshold: 3}}]}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: watchdog-ROUND, labels: {end: ready}}, spec: {restartPolicy: Always, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "[ -e /state/ran ] && { : >/state/ready; exec sleep 1000; }; : >/state/ran; sleep 3; echo 'exit code 137' >>/counts/$HOSTNAME; exit 137"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}],
    livenessProbe: {exec: {command: [sh, -c, ":"]}, periodSeconds: 2, failureThreshold: 2, timeoutSeconds: 60},
    readinessProbe: {exec: {command: [sh, -c, "[ -e /state/ready ]"]}, periodSeconds: 1, timeoutSeconds: 60}}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: hook-ROUND, labels: {end: failed}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "trap \"echo 'exit code 143: postStart hook failed' >>/counts/$HOSTNAME; exit 143\" TERM; sleep 1000 & wait"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}],
    lifecycle: {postStart: {exec: {command: [sh, -c, "sleep 1; exit 3"]}}}}]}}
---
# The sidecar fails once, and is stopped after the success of its Job.
{apiVersion: batch/v1, kind: Job, metadata: {name: sidecar-ROUND}, spec: {backoffLimit: 0, ttlSecondsAfterFinished: 0, template: {
  metadata: {labels: {end: deleted}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  initContainers: [{name: proxy, image: "registry.example.com/shell:1", command: [sh, -c, "[ -e /state/ran ] && { trap \"exit 1\" TERM; echo 'healthy' >>/counts/$HOSTNAME; : >/state/ready; sleep 1000 & wait; }; : >/state/ran; sleep 1; echo 'exit code 1: connection refused' >>/counts/$HOSTNAME; echo FATAL connection refused; exit 1"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}], restartPolicy: Always}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "until [ -e /state/ready ]; do sleep 1; done; echo 'healthy' >>/counts/$HOSTNAME; "],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}]}]}}}}
---
# The remaining pods are stopped.
{apiVersion: v1, kind: Pod, metadata: {name: stop-1-ROUND, labels: {end: ready}}, spec: {restartPolicy: Always, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "trap \"echo FATAL got SIGTERM; exit 1\" TERM; echo 'healthy' >>/counts/$HOSTNAME; sleep 1000 & wait"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}],
    livenessProbe: {exec: {command: [sh, -c, ":"]}, periodSeconds: 2, failureThreshold: 2, timeoutSeconds: 60}}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: stop-cancelled-ROUND, labels: {end: ready}}, spec: {restartPolicy: Always, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "cancel() { printf 'Traceback (most recent call last):\\n  File \"/app/main.py\", line 9, in <module>\\n  File \"/app/main.py\", line 4, in charge\\nasyncio.exceptions.CancelledError\\n' >&2; exit 1; }; trap \"cancel\" TERM; echo 'healthy' >>/counts/$HOSTNAME; sleep 1000 & wait"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}]}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: stop-killed-ROUND, labels: {end: ready}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "echo 'healthy' >>/counts/$HOSTNAME; exec sleep 1000"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}]}]}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: stop-job-ROUND}, spec: {backoffLimit: 0, activeDeadlineSeconds: 600, template: {
  metadata: {labels: {end: ready}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 2,
  volumes: [{name: counts, hostPath: {path: COUNTS}}, {name: state, emptyDir: {}}],
  containers: [{name: app, image: "registry.example.com/shell:1", command: [sh, -c, "trap \"exit 143\" TERM; echo 'healthy' >>/counts/$HOSTNAME; sleep 1000 & wait"],
    volumeMounts: [{name: counts, mountPath: /counts}, {name: state, mountPath: /state}]}]}}}}
