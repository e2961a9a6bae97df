apiVersion: v2
name: coredump
description: Captures the core dumps of crashed pods, and serves them with kubectl.
type: application
version: 0.14.0
appVersion: v0.14.0
keywords: [core dump, crash, debugging, gdb]
maintainers:
- name: The coredump authors
annotations:
  artifacthub.io/category: monitoring-logging
  artifacthub.io/license: Apache-2.0
