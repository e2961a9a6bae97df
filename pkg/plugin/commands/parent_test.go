// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
)

const (
	childTitle  = "null pointer in parse"
	scriptError = "ERROR: the server has stopped"
	// scriptEndAge is the age of the end of a scriptRun.
	scriptEndAge = time.Minute
)

// scriptRun is a run of two minutes in deployment/cart, which a script has ended with exit code 1.
type scriptRun struct {
	*clustertest.Cluster
	pod *corev1.Pod
	end *corev1.ContainerStateTerminated
}

func newScriptRun(t *testing.T) scriptRun {
	c := clustertest.New(t, Command)
	pod := c.RollingUpdate().New
	end := c.End(pod, 1, scriptEndAge, scriptError).LastTerminationState.Terminated
	end.StartedAt.Time = end.FinishedAt.Add(-2 * time.Minute)
	return scriptRun{c, pod, end}
}

// crash adds a null pointer some seconds before the end. Its core is not kept.
func (r scriptRun) crash(seconds int) *v1alpha1.PodCrash {
	c := r.Crash(r.pod.Name, scriptEndAge+time.Duration(seconds)*time.Second, clustertest.Limited)
	c.Status.Summary = segfault()
	c.Spec.ContainerID = "containerd://other"
	if seconds >= 0 && c.LastTime().After(r.end.StartedAt.Time) {
		c.Spec.ContainerID = r.end.ContainerID
	}
	clustertest.InPod(r.pod, &c.ObjectMeta, &c.Spec)
	return c
}

// repeat adds a repeat to a record, a second before the end.
func (r scriptRun) repeat(c *v1alpha1.PodCrash) {
	c.Status.Repeats = &v1alpha1.CrashRepeats{Count: 1, LastTime: metav1.NewTime(r.end.FinishedAt.Add(-time.Second))}
}

func TestCoreExplainsTheExitOfItsParent(t *testing.T) {
	const (
		ownRun = "exit code 1 after the crash."
		repeat = "exit code 1, probably after the same crash."
	)
	for name, test := range map[string]struct {
		add  func(scriptRun)
		want string
	}{
		"script":                 {func(r scriptRun) { r.crash(0) }, ownRun},
		"agent":                  {func(r scriptRun) { r.crash(1); r.end.ExitCode = 0 }, "exit code 0 after the crash."},
		"pool that kills itself": {func(r scriptRun) { r.crash(1); r.end.ExitCode = 137 }, "exit code 137 after the crash."},
		"slow parent":            {func(r scriptRun) { r.crash(10) }, ownRun},
		"long dump":              {func(r scriptRun) { r.crash(100).Spec.Process.DumpMilliseconds = 95_000 }, ownRun},
		"folded record":          {func(r scriptRun) { r.repeat(r.crash(300)) }, ownRun},
		"repeat on the node":     {func(r scriptRun) { r.crash(300) }, repeat},
		"late status":            {func(r scriptRun) { r.crash(-58) }, repeat},
		"older exit":             {func(r scriptRun) { clustertest.KeyError.Record(r.crash(400)); r.crash(300) }, repeat},
	} {
		t.Run(name, func(t *testing.T) {
			r := newScriptRun(t)
			test.add(r)
			for _, args := range [][]string{{"info"}, {"info", cart}, {"info", r.pod.Name}} {
				r.Expect(0, []string{cart + ": " + childTitle, test.want, scriptError}, args...)
				if out := r.Out.String() + r.Err.String(); strings.Contains(out, "no record") || strings.Contains(out, "log is missing") {
					t.Errorf("%v prints\n%swant one crash with its log", args, out)
				}
			}
		})
	}
}

func TestCoreDoesNotExplainAnUnrelatedExit(t *testing.T) {
	for name, add := range map[string]func(scriptRun){
		"survived crash":             func(r scriptRun) { r.crash(11) },
		"survived long dump":         func(r scriptRun) { r.crash(100).Spec.Process.DumpMilliseconds = 80_000 },
		"survived in the next run":   func(r scriptRun) { r.crash(-20) },
		"kubectl exec":               func(r scriptRun) { r.crash(1).Spec.Process.Manual = true },
		"kubectl exec and same code": func(r scriptRun) { r.crash(1).Spec.Process.Manual = true; r.end.ExitCode = 139 },
		"other container":            func(r scriptRun) { r.crash(1).Spec.ContainerName = "proxy" },
		"earlier pod":                func(r scriptRun) { r.crash(300).Spec.PodUID = "earlier" },
		"no repeat can wait":         func(r scriptRun) { r.crash(300).Status.RepeatDelaySeconds = 30 },
		"process without a parent":   func(r scriptRun) { r.crash(300).Spec.Process.PID = 1 },
		"later run with a signal":    func(r scriptRun) { r.crash(300); r.end.ExitCode = 143 },
		"newer exit":                 func(r scriptRun) { r.crash(300); clustertest.KeyError.Record(r.crash(200)) },
		"newer repeat of an exit":    func(r scriptRun) { r.repeat(clustertest.KeyError.Record(r.crash(400))); r.crash(300) },
		"failed start":               func(r scriptRun) { r.crash(300); r.end.Reason = "StartError" },
		"OOM kill": func(r scriptRun) {
			r.crash(1)
			r.end.ExitCode = 137
			r.end.Reason = crash.OOMKilled
		},
		"failed probe, much later": func(r scriptRun) {
			r.crash(91)
			r.pod.Spec.Containers[0].LivenessProbe = &corev1.Probe{}
			r.Events = []corev1.Event{{
				InvolvedObject: corev1.ObjectReference{UID: r.pod.UID, FieldPath: "spec.containers{app}"},
				Reason:         "Killing", Message: "Container app failed liveness probe, will be restarted",
				Count: 1, FirstTimestamp: r.end.FinishedAt, LastTimestamp: r.end.FinishedAt,
			}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newScriptRun(t)
			add(r)
			for _, args := range [][]string{{"info"}, {"info", cart}} {
				if r.Expect(0, []string{cart + ": "}, args...); strings.Contains(r.Out.String(), cart+": "+childTitle) {
					t.Errorf("%v prints\n%swant the exit as the present failure, and not the core", args, &r.Out)
				}
			}
		})
	}
}

func TestErrorOfAParentCompletesTheLogInADump(t *testing.T) {
	for _, age := range []time.Duration{scriptEndAge, 5 * time.Minute} {
		r := newScriptRun(t)
		d := r.Dump(r.pod.Name, age, []byte("core"))
		d.Status.Summary = segfault()
		clustertest.InPod(r.pod, &d.ObjectMeta, &d.Spec)
		r.AddContext(d, contextarchive.File{Name: contextarchive.LogFile, Data: []byte(logEndingWith(age, "GET /cart"))})
		for command, want := range map[string]int{"info": 1, "report -o markdown --with-log": 1, "report -o markdown": 0} {
			r.Expect(0, []string{childTitle, "last ended with exit code 1"}, append(strings.Fields(command), cart)...)
			if out := r.Out.String() + r.Err.String(); strings.Count(out, scriptError) != want || strings.Contains(out, "no record") {
				t.Errorf("%s prints\n%swant one crash, and the error of the script %d times", command, out, want)
			}
		}
	}
}

func TestErrorOfAParentIsQuotedBesideThatOfItsChild(t *testing.T) {
	const fault = "critical Caught Segmentation fault, address (nil)"
	r := newScriptRun(t)
	r.crash(0)
	stamp := r.end.FinishedAt.Format(time.RFC3339) + " "
	r.PodLogs[r.end.ContainerID] = stamp + fault + "\n" + stamp + "Segmentation fault (core dumped)\n" + stamp + scriptError + "\n"
	r.Expect(0, []string{"log: " + fault, "log: " + scriptError}, "info", cart)
}

func TestCoreSaysThatItsPodWasBeingStopped(t *testing.T) {
	c := clustertest.New(t, Command)
	d := withCore(c)
	for _, stopping := range []bool{false, true} {
		d.Spec.Process.PodStopping = stopping
		for _, command := range []string{"info", "info --all", "report -o markdown", "report"} {
			c.Run(append(strings.Fields(command), d.Name)...)
			if strings.Contains(c.Out.String(), "while its pod was being stopped") != stopping {
				t.Errorf("%s prints\n%swant the clause about the stop: %t", command, &c.Out, stopping)
			}
		}
	}
}

func TestGroupAndWorkloadSayThatPodsWereBeingStoppedOnlyIfAllWere(t *testing.T) {
	for _, all := range []bool{false, true} {
		c := clustertest.New(t, Command)
		add := func(pod string, age time.Duration, stopping bool) *v1alpha1.PodCrash {
			record := c.Crash(pod, age, clustertest.Limited)
			record.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "pay"}
			record.Spec.Process.PodStopping = stopping
			record.Status.Summary = segfault()
			return record
		}
		add("pay-0", time.Hour, all)
		newest := add("pay-1", time.Minute, true)
		for name, want := range map[string]bool{newest.Name: true, "pay-1": true, pay: all, "pay": all, "group/" + crashgroup.Name(newest): all} {
			c.Expect(0, nil, "info", name)
			if strings.Contains(c.Out.String(), "while its pod was being stopped") != want {
				t.Errorf("info %s prints\n%swant the clause about the stop: %t", name, &c.Out, want)
			}
		}
	}
}
