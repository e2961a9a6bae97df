// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/clustertest"
)

// The exit codes are those of release 5eb836a2.
func TestInfoExplainsAnEndWithoutTheServer(t *testing.T) {
	const line = "FATAL cannot connect to postgres: connect ECONNREFUSED 127.0.0.1:5432"
	const want = "statefulset/pay: exit code 3: connection refused, 2 seconds after its start\nlog: " + line + "\n" +
		"Container app of pod pay-0 ended 2 minutes ago.\n"
	for status, code := range map[int]int{0: 4, http.StatusNotFound: 1, http.StatusServiceUnavailable: 5} {
		c := clustertest.New(t, Command)
		c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
			fails := status != 0 && strings.HasPrefix(r.URL.Path, "/apis/coredump.")
			if fails {
				http.Error(w, http.StatusText(status), status)
			}
			return fails
		}
		c.Restarted(2*time.Minute, line)
		for _, name := range []string{"pay-0", "pay", "sts/pay"} {
			if c.Expect(code, nil, "info", name); strings.Contains(c.Err.String(), "error: ") != (status != 0) {
				t.Errorf("info %s prints %q after the status %d, want an error only if a request has failed", name, &c.Err, status)
			}
			out := c.Out.String()
			if !strings.HasPrefix(out, want) || strings.HasSuffix(out, installation+"\n") != (code == 1) {
				t.Errorf("info %s prints after the status %d:\n%s\nwant the last line only without the API, after:\n%s",
					name, status, out, want)
			}
		}
		c.Expect(code, nil, "info", "pay", "--facts", "-o", "jsonpath={.facts.unrecorded} {.facts.title}")
		if got := c.Out.String(); got != "true exit code 3: connection refused" {
			t.Errorf("--facts prints %q after the status %d, want the title of the end, and that it has no record", got, status)
		}
		for _, args := range [][]string{{"job/pay"}, {"deploy/pay"}, {"other"}, {"other", "--facts"}, {"pay", "-ojson"}} {
			if c.Expect(code, nil, append([]string{"info"}, args...)...); c.Out.Len() > 0 {
				t.Errorf("info %v prints %q, want no standard output", args, &c.Out)
			}
		}
	}
}

func TestInfoReadsATraceFromThePod(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Restarted(time.Minute, "Traceback (most recent call last):", `  File "/app/mail.py", line 30, in <module>`,
		`  File "/app/mail.py", line 18, in render`, "KeyError: 'to'")
	c.Expect(4, []string{": KeyError in render (mail.py:18)", "\nlog: KeyError: 'to'\n", "#0  render"}, "info", "pay")
	c.Denied["get pods/log"] = true
	c.Expect(4, []string{": exit code 3, ", "the log of the pod requires the role view"}, "info", "pay")
}

func TestInfoExplainsContainersThatHaveNotEnded(t *testing.T) {
	c := clustertest.New(t, Command)
	status := c.Restarted(time.Minute)
	status.LastTerminationState.Terminated = nil
	c.Expect(4, []string{"is running, and has not ended before.\n", "\nEnd of the log of container app\n  ERROR of the next run\n"}, "info", "pay", "--all")
	status.State = corev1.ContainerState{
		Waiting: &corev1.ContainerStateWaiting{Reason: "CreateContainerConfigError", Message: `secret "db" not found`},
	}
	c.Expect(4, []string{"cannot start: CreateContainerConfigError\n", `secret "db" not found`}, "info", "pay")
}

func TestInfoQuotesTheReasonOfAFailedStart(t *testing.T) {
	c := clustertest.New(t, Command)
	end := c.Restarted(time.Minute).LastTerminationState.Terminated
	end.Reason = "StartError"
	end.Message = `exec: "pay": executable file not found in $PATH`
	c.Expect(4, []string{": cannot start", "\nkubelet: " + end.Message}, "info", "pay")
	lacks(t, c, "The log is missing")
}

func TestOrdinaryStopHidesNoEarlierEnd(t *testing.T) {
	stopped := []corev1.ContainerStatus{{Name: "proxy", State: corev1.ContainerState{
		Terminated: &corev1.ContainerStateTerminated{ExitCode: 143, FinishedAt: metav1.NewTime(clustertest.Now)},
	}}}
	want := []string{"Container app of pod pay-0 ended", "\nlog: FATAL no rates\n"}
	t.Run("rollout", func(t *testing.T) {
		c := clustertest.New(t, Command)
		c.Restarted(time.Minute, "FATAL no rates")
		old := c.Pods["pay-0"].DeepCopy()
		old.Name = "pay-1"
		old.DeletionTimestamp = new(metav1.NewTime(clustertest.Now))
		old.Status.ContainerStatuses = stopped
		c.Pods[old.Name] = old
		c.Expect(4, want, "info", "pay")
	})
	t.Run("sidecar of a Job", func(t *testing.T) {
		c := clustertest.New(t, Command)
		status := c.Restarted(time.Minute, "FATAL no rates")
		p := c.Pods["pay-0"]
		p.Spec.RestartPolicy = corev1.RestartPolicyNever
		p.Spec.InitContainers = []corev1.Container{{Name: "proxy", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}}
		p.Status.InitContainerStatuses = stopped
		p.Status.Phase = corev1.PodFailed
		c.Expect(4, want, "info", "pay")
		p.Status.Phase = corev1.PodSucceeded
		status.LastTerminationState.Terminated.ExitCode = 0
		c.Expect(4, []string{want[0], "This is not a crash."}, "info", "pay")
	})
}

func TestCrashedWorkerWithoutARecordGetsAHint(t *testing.T) {
	s := newScene(t)
	p := s.ready("php")
	for signal, want := range map[string]bool{"11 (SIGSEGV)": true, "15 (SIGTERM)": false} {
		s.log(p, "current", time.Minute, "WARNING: [pool www] child 9 exited on signal "+signal, "NOTICE: child 12 started")
		s.Expect(4, nil, "info", "php")
		if got := strings.Contains(s.Out.String(), "dropped root"); got != want {
			t.Errorf("after signal %s, the hint is printed: %t, want %t:\n%s", signal, got, want, &s.Out)
		}
		if strings.Contains(s.Out.String(), "It is running, and no crash is recorded") == want {
			t.Errorf("after signal %s, info prints %q, want it to say that it runs only without the hint", signal, &s.Out)
		}
	}
}

func TestHintForACrashedWorkerFitsThePod(t *testing.T) {
	s := newScene(t)
	p := s.ready("php")
	s.log(p, "current", time.Minute, "WARNING: [pool www] child 9 exited on signal 11 (SIGSEGV)")
	p.Spec.SecurityContext = &corev1.PodSecurityContext{RunAsUser: new(int64(82))}
	s.Expect(4, []string{"did not capture this pod"}, "info", "php")
	lacks(t, s.Cluster, "allow dumps")
	p.Annotations = map[string]string{"coredump.example.io/capture": "disabled"}
	s.Expect(4, []string{"has opted out"}, "info", "php")
}
