// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

// requests counts the requests that contain a text.
func requests(c *clustertest.Cluster, text string) int {
	return len(slices.DeleteFunc(slices.Clone(c.Requests), func(r string) bool { return !strings.Contains(r, text) }))
}

// failRequests answers the requests with a text in their path with an error.
func failRequests(c *clustertest.Cluster, text string, fail func(http.ResponseWriter)) {
	serve := c.Serve
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, text) {
			return serve(w, r)
		}
		fail(w)
		return true
	}
}

func notInstalled(w http.ResponseWriter) { http.Error(w, "404 page not found", http.StatusNotFound) }

func unavailable(w http.ResponseWriter) {
	clustertest.Refuse(w, apierrors.NewServiceUnavailable("down"))
}

func TestMissingPermissionRemovesOnlyItsPartOfTheOverview(t *testing.T) {
	for denied, patterns := range map[string][]string{
		"get pods/log": {`^Could not read: logs \(no permission\).$`, "^deployment/billing: exit code 1, 4 restarts", "pg-tuning"},
		"services":     {`^Could not read: Services \(no permission\).$`, "shared_buffers", "!endpoint|exist|no Service"},
		"configmaps":   {`^Could not read: ConfigMaps \(no permission\).$`, "These fail"},
		"events":       {`^Could not read: Events \(no permission\).$`, "These fail"},
		"statefulsets": {`^Could not read: StatefulSets \(no permission\).$`, "^statefulset/warehouse", "These fail"},
	} {
		c := clustertest.New(t, Command)
		c.Replay("edited-database")
		c.Denied[denied] = true
		if expectOutput(c, "info", append(patterns, `\A3 of 4`)...); c.Err.Len() > 0 {
			t.Errorf("without %s, info also prints %q, want one line", denied, &c.Err)
		}
	}
}

func TestOverviewWithoutTheServer(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Replay("edited-database")
	failRequests(c, "coredump.example.io", unavailable)
	expectOutput(c, "info", "These fail", `^Could not read: the records of crashes \(the request failed\)`, "!last day",
		"kubectl coredump status")
	failRequests(c, "coredump.example.io", notInstalled)
	expectOutput(c, "info", "These fail", "!Could not|last day")
}

func TestExitCodesOfTheOverview(t *testing.T) {
	s := newScene(t)
	s.client("pay", "db:5432")
	for _, args := range [][]string{
		{"info", ""}, {"info", "-l", ""}, {"info", "-c", "app"}, {"info", "-A", "pay"}, {"info", "--all"},
	} {
		s.Expect(2, nil, args...)
	}
	s.Expect(0, []string{`"failing": 1`, `"workload": "statefulset/pay"`, `"reason": "exit code 1: connection refused"`}, "info", "--facts")
	s.ExpectFullDisk("info")
	s.Groups = []v1alpha1.CrashGroup{}
	s.TooLarge = "large"
	s.Expect(0, []string{"left out the records of large"}, "info", "-A")
	s.Expect(1, []string{`"skipped"`, "statefulset/pay"}, "info", "-A", "--facts")
	s.Denied["pods"] = true
	s.Expect(3, nil, "info")
	failRequests(s.Cluster, "/pods", unavailable)
	s.Expect(5, nil, "info")
}

func TestOverviewOfAllNamespacesOmitsThoseWithoutFailure(t *testing.T) {
	s := newScene(t)
	s.client("pay", "10.96.0.5:5432")
	s.namespace = "data"
	s.fullDatabase()
	s.namespace = "quiet"
	s.ready("site")
	expectOutput(s.Cluster, "info -A", `\A2 of 3 workloads in all namespaces`, "^1 of 1 workload in data fails now",
		`db in namespace data: .*\n.*\n.*reach it:\n    statefulset/pay`, "!quiet")
	if n := requests(s.Cluster, "/quiet/"); n > 0 {
		t.Errorf("info -A sends %d requests for a namespace without a failure, want none", n)
	}
}

func TestOverviewOfManyFailuresIsBounded(t *testing.T) {
	for _, address := range []string{"db:5432", "db:1", "192.0.2.1:5432"} {
		s := newScene(t)
		for i := range 60 {
			s.client(fmt.Sprint("app", i), address)
		}
		s.fullDatabase()
		expectOutput(s.Cluster, "info", `\A61 of 61`, `^Not shown: \d+ failing workloads`, `^Left out the logs and links of 3\d workloads`)
		if n := requests(s.Cluster, "/log?"); n > 40 || address == "db:5432" && !strings.Contains(s.Out.String(), "disk full") {
			t.Errorf("info reads %d logs, want at most 40, with that of the cause:\n%s", n, &s.Out)
		}
	}
}

func TestFailedPodsWithoutAnOwnerShareOneLine(t *testing.T) {
	s := newScene(t)
	for i, age := range []time.Duration{time.Minute, time.Hour, 25 * time.Hour} {
		p := s.pod("task", i)
		p.OwnerReferences = nil
		p.Spec.RestartPolicy = corev1.RestartPolicyNever
		p.Status.Phase = corev1.PodFailed
		p.Status.ContainerStatuses[0].State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 3, FinishedAt: before(age)}}
	}
	expectOutput(s.Cluster, "info", `\A2 of 2`, `^Failed pods without an owner: task-0 \(exit code 3\), task-1 \(exit code 3\)$`)
}

func TestOverviewReadsTheCauseOnlyOfTheFailedPodsThatItNames(t *testing.T) {
	c := clustertest.New(t, Command)
	for i := range 9 {
		p := c.Pod(fmt.Sprint("task-", i), time.Hour, false)
		p.Spec.RestartPolicy = corev1.RestartPolicyNever
		p.Status.Phase = corev1.PodFailed
		s := c.End(p, 139, time.Minute, "working")
		*s = corev1.ContainerStatus{Name: s.Name, ContainerID: s.LastTerminationState.Terminated.ContainerID, State: s.LastTerminationState}
		c.Crash(p.Name, time.Minute, clustertest.Limited).Spec.ContainerID = s.ContainerID
	}
	expectOutput(c, "info", `^Failed pods without an owner: (task-\d \(SIGSEGV in parse \(http.c:212\)\), ){6}and 3 more$`)
	if n := requests(c, "task-6"); n > 0 {
		t.Errorf("info sends %d requests about task-6, want none for a pod that it does not name", n)
	}
}

func TestReadyWorkloadFailsIfItsWorkersKeepCrashing(t *testing.T) {
	s := newScene(t)
	p := s.ready("pay")
	for i := range 3 {
		record := s.Crash(p.Name, time.Duration(i+1)*time.Minute, clustertest.Limited)
		record.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "pay"}
		record.Spec.ContainerID = p.Status.ContainerStatuses[0].ContainerID
	}
	expectOutput(s.Cluster, "info", "^statefulset/pay: its workers keep crashing: SIGSEGV in parse", `^1 workload crashed in the last day: .*\n\z`)
	expectOutput(s.Cluster, "info sts/pay", "!Past")
	p.Status.ContainerStatuses[0].ContainerID = "containerd://next"
	expectOutput(s.Cluster, "info", `\A0 of 1`, "last day")
}

func TestInfoOfAWorkloadBeginsWithWhatFailsNow(t *testing.T) {
	s := newScene(t)
	p := s.ready("pay")
	s.Exit(p.Name, 2*time.Hour, "FATAL DATABASE_URL is not set")
	expectOutput(s.Cluster, "info statefulset/pay", `\Astatefulset/pay runs now. Past crash: exit code 3`)

	cannotStart(runFor(p, time.Minute, false), `secret "db" not found`)
	for _, name := range []string{"statefulset/pay", "pay", "pay-0", "-l app=pay-0"} {
		p.Labels["app"] = "pay-0"
		expectOutput(s.Cluster, "info "+name, `\A(statefulset/pay|pod/pay-0): cannot start.*\n  kubelet: secret "db" not found\n\nEarlier crash: exit code 3`)
	}
	expectOutput(s.Cluster, "info statefulset/pay --facts", `"now": \{`, `secret \\"db\\" not found`)
	expectOutput(s.Cluster, "info "+s.Crashes[0].Name, "!secret")
}

func TestInfoBeginsWithTheCrashOfAPodThatStarts(t *testing.T) {
	s := newScene(t)
	p := runFor(s.ready("pay"), time.Minute, false)
	s.Exit(p.Name, time.Second, "FATAL DATABASE_URL is not set")
	expectOutput(s.Cluster, "info sts/pay", `\Astatefulset/pay: exit code 3`)
	runFor(p, time.Hour, false)
	expectOutput(s.Cluster, "info sts/pay", `\Astatefulset/pay: not ready, for 60 minutes\n\nNewest crash: exit code 3`)
}

func TestInfoWithAStateFitsOnOneScreen(t *testing.T) {
	s := newScene(t)
	p := s.ready("pay")
	record := s.Exit(p.Name, time.Hour, "FATAL DATABASE_URL is not set")
	for i := range 30 {
		record.Status.Summary.Frames = append(record.Status.Summary.Frames, v1alpha1.CrashFrame{Function: fmt.Sprint("f", i)})
		s.Cluster.Logs[record.Name].Text += before(time.Hour).Format(time.RFC3339) + " stdout " + strings.Repeat("word ", i+1) + "\n"
	}
	cannotStart(runFor(p, time.Minute, false), "no image")
	if expectOutput(s.Cluster, "info sts/pay", "no image", "End of the log", "more frames"); strings.Count(s.Out.String(), "\n") > maxLines {
		t.Errorf("info prints more than %d lines:\n%s", maxLines, &s.Out)
	}
}

func TestInfoOfAWorkloadShowsItsLink(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Replay("edited-database")
	c.Expect(4, []string{
		"Service db has no ready endpoint.\nBehind it, statefulset/warehouse: exit code 1, 6 restarts\n",
		"run kubectl coredump info statefulset/warehouse -n shop",
	}, "info", "deploy/billing")
}

func TestInfoExplainsAWorkloadWithoutPods(t *testing.T) {
	s := newScene(t)
	s.ready("pay")
	s.Objects["pods"] = nil
	s.warn(new(s.meta("pay")), time.Minute, `serviceaccount "absent" not found`)
	s.Expect(4, []string{"statefulset/pay: lacks pods\n", `"absent" not found`}, "info", "sts/pay")
	s.Expect(4, []string{`"reason": "lacks pods"`}, "info", "pay", "--facts")
}

func TestInfoSaysThatAWorkloadIsScaledToZero(t *testing.T) {
	s := newScene(t)
	s.Exit(s.ready("pay").Name, time.Hour, "FATAL DATABASE_URL is not set")
	s.Objects["pods"] = nil
	s.Objects["statefulsets"][0].(*appsv1.StatefulSet).Spec.Replicas = new(int32(0))
	expectOutput(s.Cluster, "info sts/pay", "Now it is scaled to 0")
}
