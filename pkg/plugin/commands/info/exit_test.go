// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

const outOfMemory = ": out of memory\n"

func ago(d time.Duration) metav1.Time { return metav1.NewTime(clustertest.Now.Add(-d)) }

// killing returns the Event of the kubelet for the failed probes of a container.
func killing(container string, count int32, first, last time.Duration) []corev1.Event {
	return []corev1.Event{{
		InvolvedObject: corev1.ObjectReference{UID: "uid-of-checkout"}, Reason: "Killing", Count: count, FirstTimestamp: ago(first), LastTimestamp: ago(last),
		Message: "Container " + container + " failed liveness probe, will be restarted",
	}}
}

// ended lets the container of the pod checkout end two minutes ago.
func ended(c *clustertest.Cluster, code int32, reason string) *corev1.Pod {
	p := &corev1.Pod{Namespace: "shop", Name: "checkout", UID: "uid-of-checkout"}
	p.Spec.RestartPolicy = corev1.RestartPolicyAlways
	p.Status.Phase = corev1.PodRunning
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", LastTerminationState: corev1.ContainerState{
		Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Reason: reason, StartedAt: ago(7 * time.Minute), FinishedAt: ago(2 * time.Minute)},
	}}}
	c.Pods[p.Name] = p
	return p
}

func lacks(t *testing.T, c *clustertest.Cluster, text string) {
	t.Helper()
	if out := c.Out.String() + c.Err.String(); strings.Contains(out, text) {
		t.Errorf("the output must not contain %q:\n%s", text, out)
	}
}

func TestInfoShowsExits(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := clustertest.KeyError.Record(c.Crash("checkout", time.Hour, clustertest.Limited))
	c.Expect(0, []string{"\nKeyError in render (mail.py:18), 5 minutes after its start\n", "Exit code:    1, Error", "Ran for:      5 minutes", "#0  render at /app/mail.py:18"}, "info", "--all", "checkout")
	clustertest.OOMKill.Record(crash)
	c.Expect(0, []string{"\nout of memory\n", "Memory limit: 512"}, "info", "--all", "checkout")
	lacks(t, c, "<out of memory>")

	snapshot := c.Crash("checkout", 2*time.Hour, clustertest.Limited).Name
	crash = &c.Crashes[0]
	crash.Spec.Process.LastSnapshot = snapshot
	crash.Status.Summary.Hang = "Deadlock: thread 12 waits"
	c.Expect(0, []string{"\nDeadlock: thread 12 waits\n", "run kubectl coredump info " + snapshot + " -n shop"}, "info", "checkout")
	crash.Spec.Process.LastSnapshot = "x; reboot"
	c.Expect(0, nil, "info", "checkout")
	lacks(t, c, "reboot")
}

func TestInfoNamesOnlyTheProbeOfTheRun(t *testing.T) {
	c := clustertest.New(t, Command)
	clustertest.Death{Code: 137}.Record(c.Crash("checkout", 10*time.Minute, clustertest.Limited))
	c.Events = killing("app", 1, 11*time.Minute, 11*time.Minute)
	const sentence = "The kubelet killed the container, because its liveness probe failed."
	c.Expect(0, []string{sentence}, "info", "checkout")
	c.Expect(0, []string{sentence}, "info", "checkout", "--facts")
	c.Events = killing("app", 3, 30*time.Minute, time.Minute)
	c.Expect(0, []string{"The kubelet may have killed"}, "info", "checkout")
	for _, c.Events = range [][]corev1.Event{killing("proxy", 1, 11*time.Minute, 11*time.Minute), killing("app", 2, 30*time.Minute, time.Minute)} {
		c.Expect(0, nil, "info", "checkout")
		lacks(t, c, "probe")
	}
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		denied := strings.HasSuffix(r.URL.Path, "/events")
		if denied {
			clustertest.Refuse(w, apierrors.NewForbidden(corev1.Resource("events"), "", errors.New("no")))
		}
		return denied
	}
	c.Expect(0, []string{": exit code 137, ", "it is unknown whether a probe failed"}, "info", "checkout")
	c.Crashes[0].Spec.Process.Exit.RunMilliseconds = 300_000
	c.Expect(0, nil, "info", "checkout")
	lacks(t, c, "warning")
}

func TestInfoExplainsAnEndWithoutARecord(t *testing.T) {
	c := clustertest.New(t, Command)
	ended(c, 137, "OOMKilled").Labels = map[string]string{"app": "checkout"}
	for _, arg := range []string{"checkout", "-lapp=checkout"} {
		c.Expect(4, []string{"This exit has no record", outOfMemory, "Container app of pod checkout ended 2 minutes ago.", "Possible reasons:", "capture.exits is off", "opted out"}, "info", arg)
	}
	c.Expect(4, nil, "info", "checkout", "-c", "proxy")
	lacks(t, c, "out of memory")
	ended(c, 139, "Error")
	c.Expect(4, []string{"Exit code 139 usually follows SIGSEGV", "dropped root"}, "info", "checkout")
	ended(c, 3, "Error").Spec = corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever, Containers: []corev1.Container{{Name: "app", TTY: true}}}
	c.Expect(4, []string{": exit code 3, ", "no record, because the container has stdin or a terminal"}, "info", "checkout")
	lacks(t, c, "Possible reasons")
	ended(c, 3, "Error").Labels = map[string]string{"coredump.example.io/capture": "Off"}
	c.Expect(4, []string{"no record, because the pod or its namespace has opted out"}, "info", "checkout")
	ended(c, 3, "Error").Annotations = map[string]string{"coredump.example.io/capture": "disabled"}
	c.Expect(4, []string{"no record, because the pod or its namespace has opted out"}, "info", "checkout")
	lacks(t, c, "Possible reasons")
	ended(c, 3, "Error").Status.ContainerStatuses[0].LastTerminationState.Terminated.Message = "no license"
	c.Expect(4, []string{"\nlog: termination message: no license\n"}, "info", "checkout")
	ended(c, 0, "Completed")
	c.Events = killing("app", 1, 3*time.Minute, 3*time.Minute)
	c.Expect(4, []string{": liveness probe failed", "snapshot: app,unready"}, "info", "checkout")
	c.Events = nil
	ended(c, 0, "Completed").Spec.RestartPolicy = corev1.RestartPolicyNever
	c.Expect(4, []string{": exit code 0", "This is not a crash."}, "info", "checkout")
	lacks(t, c, "Possible reasons")
}

func TestOldRecordDoesNotHideALaterEnd(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", 6*time.Minute, []byte("core"))
	ended(c, 137, "OOMKilled")
	c.Expect(0, []string{d.Name, "warning: a container has ended after this record", "out of memory"}, "info", "checkout")
	ended(c, 139, "Error") // after a long dump
	c.Expect(0, nil, "info", "checkout")
	lacks(t, c, "warning")
}

// A pod is pending while its init container fails, and the pod of a Job has the phase Failed.
func TestInfoExplainsTheEndOfAPodThatDoesNotRun(t *testing.T) {
	for _, phase := range []corev1.PodPhase{corev1.PodPending, corev1.PodFailed} {
		c := clustertest.New(t, Command)
		p := ended(c, 137, "OOMKilled")
		p.Status.Phase = phase
		p.OwnerReferences = []metav1.OwnerReference{{Kind: "Job", Name: "migrate", Controller: new(true)}}
		for _, name := range []string{"migrate", "job/migrate"} {
			c.Expect(4, []string{"job/migrate: out of memory", outOfMemory}, "info", name)
		}
	}
}

func TestInfoShowsTheOutputOfAProbeForARecordWithoutALog(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := c.Exit("pay-0", time.Minute, "")
	crash.Spec.Process.Exit.Ending = v1alpha1.EndingLivenessProbe
	c.Restarted(time.Minute, "listening")
	c.Events = []corev1.Event{{
		InvolvedObject: corev1.ObjectReference{UID: "uid-of-pay-0", FieldPath: "spec.containers{app}"},
		Reason:         "Unhealthy", Message: "Liveness probe failed: Access denied", LastTimestamp: ago(time.Hour),
	}}
	c.Expect(0, []string{" kubelet (message from another run): Liveness probe failed: Access denied\n"}, "info", "pay")
	lacks(t, c, "snapshot")
	c.Expect(0, []string{"from an earlier run"}, "info", "pay", "--facts")
	c.Events[0].Message = "Liveness probe failed: HTTP probe failed with statuscode: 500"
	c.Expect(0, []string{"statuscode: 500"}, "info", "pay")
	lacks(t, c, "snapshot")
	c.Events[0].Message = "Liveness probe failed: context deadline exceeded"
	c.Expect(0, []string{"If the program hangs"}, "info", "pay")
	crash.Spec.Process.Exit.NeverReady = true
	c.Expect(0, nil, "info", "pay")
	lacks(t, c, "snapshot")
	crash.Spec.Process.Exit.Ending = v1alpha1.EndingKubelet
	c.Expect(0, []string{" probably stopped by the kubelet; its message in another run: Liveness"}, "info", "pay")
}
