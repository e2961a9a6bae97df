// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// inject turns the container of a pod, with its state and its log, into the sidecar proxy. A new
// container waits for it.
func (f *fixture) inject(p *corev1.Pod) {
	p.Spec.InitContainers = []corev1.Container{{Name: "proxy", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}}
	p.Status.Phase = corev1.PodPending
	p.Status.InitContainerStatuses = p.Status.ContainerStatuses
	p.Status.InitContainerStatuses[0].Name = "proxy"
	waiting := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "PodInitializing"}}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "main", State: waiting}}
	logs := system + "/" + p.Name
	f.Incident.Logs[logs+"/proxy"] = f.Incident.Logs[logs+"/main"]
	delete(f.Incident.Logs, logs+"/main")
}

func TestFailingContainerIsNamedIfThePodHasSeveral(t *testing.T) {
	const line = "ERROR failed to get a certificate"
	runCases(t, map[string]func(*fixture){
		"the sidecar of a node handler exits": func(f *fixture) {
			f.exit(f.handler, 1, line)
			f.inject(f.handler)
			f.expect(1, `node-1: exit code 1 \(sidecar proxy\)\.`, `pod/on-node-1 \(sidecar proxy\), log.*certificate`)
		},
		"it is still starting": func(f *fixture) {
			f.unready(f.handler, time.Minute, line)
			f.inject(f.handler)
			f.expect(1, "is starting", `pod/on-node-1 \(sidecar proxy\), log.*certificate`)
		},
		"another container has the same exit code on another node": func(f *fixture) {
			f.exit(f.handler, 1, line)
			f.inject(f.handler)
			f.exit(f.addHandler(f.addNode("node-2")), 1, denial)
			f.expect(1, `node-1: exit code 1 \(sidecar proxy\)\.`, `node-2: exit code 1\. `, "pod/on-node-2, log")
		},
		"the sidecar of the API server exits": func(f *fixture) {
			f.exit(f.server, 1, line)
			f.inject(f.server)
			f.proxyError = "service unavailable"
			f.expect(1, `deployment/coredump-apiserver \(sidecar proxy\): exit code 1`)
		},
		"the node handler exits next to another container": func(f *fixture) {
			f.exit(f.handler, 1, denial)
			f.handler.Spec.Containers = append(f.handler.Spec.Containers, corev1.Container{Name: "proxy"})
			f.expect(1, `node-1: exit code 1 \(container main\)\.`, "!proxy")
		},
	})
}
