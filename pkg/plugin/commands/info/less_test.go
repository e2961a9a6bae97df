// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

func TestHealthyWorkloadGetsOneLine(t *testing.T) {
	s := newScene(t)
	for _, p := range []*corev1.Pod{s.ready("pay"), s.pod("pay", 1), s.pod("pay", 2)} {
		s.log(p, "current", time.Minute, "listening in "+p.Name)
	}
	const want = "statefulset/pay: It is running, and no crash is recorded.\n"
	if s.Expect(4, nil, "info", "pay"); s.Out.String()+s.Err.String() != want {
		t.Errorf("info prints %q and %q, want only %q", &s.Out, &s.Err, want)
	}
	s.log(s.Objects["pods"][1].(*corev1.Pod), "current", time.Minute, "child 9 exited on signal 11 (SIGSEGV)")
	s.Expect(4, []string{"exited on signal 11", "allow dumps"}, "info", "pay")
	lacks(t, s.Cluster, "listening")
	s.log(s.Objects["pods"][1].(*corev1.Pod), "current", time.Minute, "[CRITICAL] WORKER TIMEOUT (pid:7)")
	s.Expect(4, []string{"WORKER TIMEOUT"}, "info", "pay")
	lacks(t, s.Cluster, "dropped root")
	s.Objects["pods"] = s.Objects["pods"][:1]
	failRequests(s.Cluster, "/podcrashes", notInstalled) // as in a release that stores only dumps
	s.Expect(4, []string{"has no core dumps"}, "info", "pay")
	lacks(t, s.Cluster, "no crash is recorded")
}

func TestHealthyPodWithAFileSaysThatItRuns(t *testing.T) {
	const runs = "It is running, and no crash is recorded."
	s := newScene(t)
	p := s.ready("pay")
	s.log(p, "current", time.Minute, "listening")
	file := s.File(p.Name, "run.jfr", time.Minute, []byte("recording\n")).Name
	s.Expect(0, []string{runs, "file: 10 bytes\n", "download " + file}, "info", p.Name)
	s.log(p, "current", time.Minute, "child 9 exited on signal 11 (SIGSEGV)")
	s.Expect(0, nil, "info", p.Name)
	lacks(t, s.Cluster, runs)
	s.Expect(0, []string{s.File("deleted", "run.jfr", time.Minute, nil).Name}, "info", "deleted")
	lacks(t, s.Cluster, runs)
	s.log(p, "current", time.Minute, "listening")
	failRequests(s.Cluster, "/podcrashes", notInstalled)
	s.Expect(0, nil, "info", p.Name)
	lacks(t, s.Cluster, runs)
}

func TestHealthyWorkloadKeepsThePointerToItsGroups(t *testing.T) {
	s := newScene(t)
	s.log(s.ready("pay"), "current", time.Minute, "listening")
	s.Group("pay-0123456789", "charge", 40, 900*time.Hour).Spec.Workload = "statefulset/pay"
	s.Expect(4, []string{"It is running. The records of its crashes have expired, but list --group"}, "info", "statefulset/pay")
}

func TestMistypedNameIsNotFound(t *testing.T) {
	const unknown = "error: no pod, workload or stored crash is named "
	s := newScene(t)
	s.ready("pay")
	for _, name := range []string{"pya", "deploy/pay", "cronjob/nightly"} {
		s.Expect(4, []string{unknown + name + " in namespace shop\n"}, "info", name)
		lacks(t, s.Cluster, "thinned")
	}
	s.add("cronjobs", &batchv1.CronJob{ObjectMeta: s.meta("nightly")})
	s.Objects["pods"] = nil
	for _, name := range []string{"nightly", "rollout/pay"} {
		s.Expect(4, []string{"has no recorded crashes"}, "info", name)
	}
	s.Denied["pods"] = true
	s.Expect(4, []string{unknown, "Could not read: pods (no permission)"}, "info", "pya")
}

func TestBlankLineIsNoLog(t *testing.T) {
	s := newScene(t)
	p := s.crash(s.ready("pay"), "")
	s.Expect(4, []string{"has logged nothing"}, "info", "pay")
	lacks(t, s.Cluster, "more of the log")
	record := s.Exit(p.Name, time.Minute, "")
	record.Spec.ContainerID = "containerd://ended"
	s.Expect(0, []string{"has logged nothing"}, "info", "pay")
}

func TestSimilarCrashIsSaidOnce(t *testing.T) {
	s := newScene(t)
	p := s.crash(s.ready("pay"), "starting", "terminate called after throwing an instance of 'std::runtime_error'", "  what():  empty cart")
	p.Status.ContainerStatuses[0].LastTerminationState.Terminated.ExitCode = 139
	s.Crash(p.Name, 3*time.Minute, clustertest.Limited).Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "pay"}
	for _, command := range []string{"info", "info sts/pay"} {
		expectOutput(s.Cluster, command, `log \(similar crash\): terminate`, "empty cart", `!(?s)similar.*similar`)
	}
}

func TestStoredLogReplacesThatOfThePodWithoutARemark(t *testing.T) {
	s := newScene(t)
	p := s.crash(s.ready("pay"))
	p.Status.ContainerStatuses[0].LastTerminationState.Terminated.ExitCode = 3
	s.Exit("pay-1", time.Minute, "FATAL DATABASE_URL is not set")
	s.Denied["get pods/log"] = true
	expectOutput(s.Cluster, "info sts/pay", "^log: FATAL", "!Could not read")
	expectOutput(s.Cluster, "info", "^Could not read: logs")
}

func TestOverviewOmitsRoutineLinesBelowAnOOMKill(t *testing.T) {
	for line, pattern := range map[string]string{"INFO served /cart": "!served", "WARN the cache has 9 GiB": "9 GiB"} {
		s := newScene(t)
		end := s.crash(s.ready("pay"), line).Status.ContainerStatuses[0].LastTerminationState.Terminated
		end.ExitCode = 137
		end.Reason = crash.OOMKilled
		expectOutput(s.Cluster, "info", "out of memory", pattern)
		expectOutput(s.Cluster, "info --facts", line)
	}
}

func TestOnlyAllHasTheDetailsThatExplainNothing(t *testing.T) {
	for detail, add := range map[string]func(*clustertest.Cluster){
		"less than a second after its start": func(c *clustertest.Cluster) {
			clustertest.KeyError.Record(c.Exit("pay-0", time.Hour, "")).Spec.Process.Exit.RunMilliseconds = 300
		},
		"?? from /lib/libc": func(c *clustertest.Cluster) {
			s := c.Crash("pay-0", time.Hour, clustertest.Limited).Status.Summary
			s.Frames = append(s.Frames, v1alpha1.CrashFrame{Function: "std::__invoke_impl"}, v1alpha1.CrashFrame{Module: "/lib/libc.so.6"})
		},
		"13 MiB |#": func(c *clustertest.Cluster) {
			full := clustertest.Death{Code: 3, Trace: &logtrace.Trace{Language: stacktrace.Java, Error: "java.lang.OutOfMemoryError"}}
			record := full.Record(c.Exit("pay-0", time.Hour, ""))
			record.Spec.Process.Exit.MemoryLimit = 0
			memory.Set(record, &v1alpha1.MemoryUsage{Samples: []v1alpha1.MemorySample{
				{MillisecondsBeforeExit: 9000, Anonymous: 13 << 20}, {MillisecondsBeforeExit: 1000, Anonymous: 13 << 20},
			}})
		},
		"used 13 MiB": func(c *clustertest.Cluster) {
			c.Deadlock("pay-0", "transfer", time.Hour).Status.Summary.Heap = &v1alpha1.HeapProfile{
				Language: string(stacktrace.Python), Python: &v1alpha1.PythonHeap{ProcessBytes: 13 << 20},
			}
		},
	} {
		c := clustertest.New(t, Command)
		add(c)
		c.Expect(0, []string{detail}, "info", "pay-0", "--all")
		if c.Expect(0, nil, "info", "pay-0"); strings.Contains(c.Out.String(), detail) {
			t.Errorf("info prints %q, want it only with --all:\n%s", detail, &c.Out)
		}
	}
}
