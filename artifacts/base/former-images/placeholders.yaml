# kustomization.yaml renames these objects, and explains them.
apiVersion: kustomize.coredump.example.io/v1
kind: FormerImage
metadata:
  name: coredump.invalid/apiserver:v0.9.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerImage
metadata:
  name: coredump.invalid/gc:v0.9.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerImage
metadata:
  name: coredump.invalid/nodehandler:v0.9.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerNameAndTag
metadata:
  name: registry.example/io/coredump/apiserver:v0.9.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerNameAndTag
metadata:
  name: registry.example/io/coredump/gc:v0.9.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerNameAndTag
metadata:
  name: registry.example/io/coredump/nodehandler:v0.9.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag
metadata:
  name: registry.example/io/coredump/apiserver:v0.1.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag
metadata:
  name: registry.example/io/coredump/gc:v0.1.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag
metadata:
  name: registry.example/io/coredump/nodehandler:v0.1.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag2
metadata:
  name: coredump.invalid/apiserver:v0.1.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag2
metadata:
  name: coredump.invalid/gc:v0.1.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag2
metadata:
  name: coredump.invalid/nodehandler:v0.1.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag3
metadata:
  name: coredump.invalid/apiserver:v0.2.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag3
metadata:
  name: coredump.invalid/gc:v0.2.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag3
metadata:
  name: coredump.invalid/nodehandler:v0.2.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag4
metadata:
  name: coredump.invalid/apiserver:v0.3.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag4
metadata:
  name: coredump.invalid/gc:v0.3.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag4
metadata:
  name: coredump.invalid/nodehandler:v0.3.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag5
metadata:
  name: coredump.invalid/apiserver:v0.4.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag5
metadata:
  name: coredump.invalid/gc:v0.4.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag5
metadata:
  name: coredump.invalid/nodehandler:v0.4.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag6
metadata:
  name: coredump.invalid/apiserver:v0.5.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag6
metadata:
  name: coredump.invalid/gc:v0.5.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag6
metadata:
  name: coredump.invalid/nodehandler:v0.5.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag7
metadata:
  name: coredump.invalid/apiserver:v0.6.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag7
metadata:
  name: coredump.invalid/gc:v0.6.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag7
metadata:
  name: coredump.invalid/nodehandler:v0.6.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag8
metadata:
  name: coredump.invalid/apiserver:v0.7.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag8
metadata:
  name: coredump.invalid/gc:v0.7.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag8
metadata:
  name: coredump.invalid/nodehandler:v0.7.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: UnchangedImage
metadata:
  name: coredump.invalid/apiserver:v0.8.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: UnchangedImage
metadata:
  name: coredump.invalid/gc:v0.8.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: UnchangedImage
metadata:
  name: coredump.invalid/nodehandler:v0.8.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag2
metadata:
  name: coredump.invalid/kubectl-coredump:v0.9.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag3
metadata:
  name: coredump.invalid/kubectl-coredump:v0.2.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag4
metadata:
  name: coredump.invalid/kubectl-coredump:v0.3.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag5
metadata:
  name: coredump.invalid/kubectl-coredump:v0.4.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag6
metadata:
  name: coredump.invalid/kubectl-coredump:v0.5.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag7
metadata:
  name: coredump.invalid/kubectl-coredump:v0.6.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: FormerTag8
metadata:
  name: coredump.invalid/kubectl-coredump:v0.7.0
  annotations: {config.kubernetes.io/local-config: "true"}
---
apiVersion: kustomize.coredump.example.io/v1
kind: UnchangedImage
metadata:
  name: coredump.invalid/kubectl-coredump:v0.8.0
  annotations: {config.kubernetes.io/local-config: "true"}
