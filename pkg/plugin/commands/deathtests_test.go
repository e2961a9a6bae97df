// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/clustertest"
)

// newRunner returns a pod whose newest crashes are death tests. Only the oldest of them has a core.
// If bugUID is not "", the pod with that UID has had another crash before.
func newRunner(t *testing.T, bugUID string) *clustertest.Cluster {
	c := clustertest.New(t, Command)
	describe := func(s *v1alpha1.CoreDumpSpec, uid, workload, function string) *v1alpha1.CrashSummary {
		s.Owner = nil
		s.PodUID = uid
		s.WorkloadName = workload
		return &v1alpha1.CrashSummary{Text: "SIGSEGV in " + function, Frames: []v1alpha1.CrashFrame{{Function: function, File: "a.c"}}}
	}
	if bugUID != "" {
		d := c.Dump("runner", time.Hour, []byte("core of the bug"))
		d.Status.Summary = describe(&d.Spec, bugUID, "", "discount")
	}
	d := c.Dump("runner", 50*time.Minute, []byte("core of a death test"))
	d.Status.Summary = describe(&d.Spec, "uid", crash.SharedWorkload, "rejects")
	for i := range 30 {
		r := c.Crash("runner", time.Duration(40-i)*time.Minute, clustertest.Limited)
		r.Status.Summary = describe(&r.Spec, "uid", crash.SharedWorkload, fmt.Sprint("rejects", i))
	}
	return c
}

func TestDeathTestsDoNotHideAnotherCrashOfTheirPod(t *testing.T) {
	c := newRunner(t, "uid")
	c.Expect(0, []string{"discount", "kubectl coredump debug " + c.Dumps[0].Name}, "info", "runner")
	if strings.Contains(c.Out.String(), "death test") {
		t.Errorf("info calls the bug a death test:\n%s", &c.Out)
	}
	c.Expect(0, []string{"core of the bug"}, "download", "runner", "-o", "-")
	if strings.Contains(c.Err.String(), "warning") {
		t.Errorf("download warns about a death test:\n%s", &c.Err)
	}
	c.Expect(0, []string{"core of a death test"}, "download", "runner", "--latest=1", "-o", "-")
	c.Expect(0, []string{"rejects29", "may be a death test"}, "info", "pod/"+crash.SharedWorkload)
}

func TestDeathTestIsExplainedIfItsPodHasNoOtherCrash(t *testing.T) {
	for _, bugUID := range []string{"", "earlier-pod-with-the-name"} {
		c := newRunner(t, bugUID)
		c.Expect(0, []string{"pod/runner", "rejects29", "may be a death test"}, "info", "runner")
		c.Expect(0, []string{"core of a death test"}, "download", "runner", "-o", "-")
	}
}

func TestDeathTestDoesNotReplaceAMissingCore(t *testing.T) {
	c := newRunner(t, "")
	bug := c.Crash("runner", time.Hour, clustertest.Limited)
	bug.Spec.PodUID = "uid"
	name := bug.Name
	c.InstallOnly("gdb")
	t.Chdir(c.Dir)
	c.Expect(4, []string{name + " has no core"}, "download", "runner", "-o", "-")
	c.Expect(4, []string{name + " has no core"}, "debug", "runner")
}
