// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/crash"
)

func second(n int64) metav1.Time { return metav1.Unix(1<<30+n, 0) }

func TestExplainNamesOnlyWhatTheEvidenceShows(t *testing.T) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{
		InitContainers: []corev1.Container{{Name: "migrate"}},
		Containers:     []corev1.Container{{Name: "app", LivenessProbe: &corev1.Probe{PeriodSeconds: 10, FailureThreshold: 3}}, {Name: "plain"}},
	}}
	const output, refused = "Liveness probe failed: 404 for hunter2", "FATAL cannot connect to hunter2: connection refused"
	const missing = `exec: "hunter2": executable file not found in $PATH`
	killing := func(container string, at int64) []corev1.Event {
		return []corev1.Event{
			{Reason: "Killing", Message: "Container " + container + " failed liveness probe, will be restarted", LastTimestamp: second(at)},
			{Reason: "Unhealthy", Message: output, LastTimestamp: second(at), InvolvedObject: corev1.ObjectReference{FieldPath: "spec.containers{app}"}},
		}
	}
	groups := map[string]string{}
	for _, test := range []struct {
		container   string
		code        int32
		reason      string
		events      []corev1.Event
		title, line string
	}{
		{"app", 1, "Error", nil, "exit code 1: connection refused", refused},
		{"app", 137, "Error", killing("app", 30), "liveness probe failed", output},
		{"app", 0, "Completed", killing("app", 60), "liveness probe failed", output},
		{"app", 137, "Error", killing("app", 0), "stopped by the kubelet", ""},
		{"app", 137, "Error", killing("app", 61), "stopped by the kubelet", ""},
		{"app", 143, "Error", killing("my-app", 30), "stopped by the kubelet", ""},
		{"plain", 137, "Error", nil, "exit code 137", ""},
		{"app", 137, "OOMKilled", nil, "out of memory", ""},
		{"app", 128, "StartError", nil, "cannot start: command not found", missing},
		{"migrate", 1, "Error", nil, "init container migrate: exit code 1: connection refused", refused},
	} {
		end := &corev1.ContainerStateTerminated{ExitCode: test.code, Reason: test.reason, Message: missing, StartedAt: second(0), FinishedAt: second(60)}
		log := end.FinishedAt.UTC().Format(time.RFC3339Nano) + " stderr " + refused + "\n"
		c, words := Explain(pod, test.container, end, test.events, []byte(log))
		s := c.Status.Summary
		if got := crash.Text("", s); got != test.title || strings.Join(words.Lines, "") != test.line || crash.CrashedIn(s) != "" {
			t.Errorf("the end is %q in %q with %q, want %q with %q", got, crash.CrashedIn(s), words.Lines, test.title, test.line)
		}
		if want := fmt.Sprint("exit code ", test.code); test.reason != "OOMKilled" && (s.Code != want || !strings.HasPrefix(s.Text, want)) {
			t.Errorf("%s has the code %q and the text %q, want %q for released plugins", test.title, s.Code, s.Text, want)
		}
		if data, err := json.Marshal(c); err != nil || strings.Contains(string(data), "hunter2") {
			t.Errorf("the record (%v) contains a message: %s", err, data)
		}
		for title, signature := range groups {
			if (title == test.title) != (signature == s.Group.Signature) {
				t.Errorf("%q and %q have the groups %s and %s, want one for each title", title, test.title, signature, s.Group.Signature)
			}
		}
		groups[test.title] = s.Group.Signature
	}
}

func TestSidecarsOfAJobNeedNotSucceed(t *testing.T) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{
		InitContainers: []corev1.Container{{Name: "migrate"}, {Name: "proxy", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}},
		Containers:     []corev1.Container{{Name: "app"}},
	}}
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: "Job", Controller: new(true)}}
	for name, want := range map[string]Role{
		"migrate": {Init: true, MustSucceed: true}, "app": {MustSucceed: true}, "proxy": {Helper: true}, "debugger": {Helper: true},
	} {
		if got := RoleOf(pod, name); got != want {
			t.Errorf("the role of %s is %+v, want %+v", name, got, want)
		}
	}
}
