apiVersion: batch/v1
kind: Job
metadata: {name: job-report}
spec: {backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [{name: app, image: 'registry.example.com/user/catalog:2.0.0', imagePullPolicy: Never, command: [/usr/bin/python3, /app/app.py], env: [{name: MODE, value: report}], resources: {limits: {memory: 64Mi}}}]}}}
