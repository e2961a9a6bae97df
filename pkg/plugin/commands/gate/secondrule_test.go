// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// trace returns an exception in methods of Java.
func trace(err string, methods ...string) *logtrace.Trace {
	t := &logtrace.Trace{Error: err}
	for _, method := range methods {
		t.Frames = append(t.Frames, stacktrace.Frame{Function: method, File: "A.java", Language: stacktrace.Java})
	}
	return t
}

// The first version crashes each day until the rollout, and the second one once on a new node.
func TestBetterTracesMakeNoKnownBugNew(t *testing.T) {
	const assert = "org.springframework.util.Assert.notNull"
	const known, uncertain, isNew = 0, 1, 8
	for name, tc := range map[string]struct {
		before, after   *logtrace.Trace
		rule            frames.Rule
		quietDays, want int
	}{
		"same caller of a dependency":  {trace("E", assert, "A.load"), trace("E", assert, "A.load"), 2, 1, known},
		"other caller":                 {trace("E", assert, "A.load", "A.run"), trace("E", assert, "A.run"), 2, 1, uncertain},
		"other caller without upgrade": {trace("E", assert, "A.load"), trace("E", assert, "A.run"), 3, 1, isNew},
		"trace that was never lost":    {nil, trace("E", "A.load"), 2, 1, isNew},
	} {
		c := clustertest.New(t, Command)
		c.RollOut(3)
		for days := 20; days >= tc.quietDays; days-- {
			c.CrashVersion(fmt.Sprint("checkout-v1-", days), "v1", time.Duration(days)*24*time.Hour)
			old := clustertest.Death{Code: 1, Trace: tc.before}.Record(&c.Crashes[len(c.Crashes)-1])
			old.Status.Summary.Group = &v1alpha1.CrashGroupKey{Rule: int32(tc.rule), Signature: signature.Group(tc.rule, old)}
		}
		c.CrashVersion("checkout-v2-a", "v2", time.Minute)
		last := clustertest.Death{Code: 1, Trace: tc.after}.Record(&c.Crashes[len(c.Crashes)-1])
		if code := c.Run("gate", "deployment/checkout"); code != tc.want {
			t.Errorf("%s: exit code %d, want %d: %s", name, code, tc.want, &c.Out)
		}
		want := map[int]string{known: "for ", uncertain: "uncertain", isNew: "new"}[tc.want]
		if got := historyOf(last, c.Crashes); !strings.HasPrefix(got, want) {
			t.Errorf("%s: lists say %q, want %q", name, got, want)
		}
	}
}

// historyOf returns the column HISTORY for the group of the last crash.
func historyOf(last *v1alpha1.PodCrash, all []v1alpha1.PodCrash) string {
	var set crashgroup.Set
	for i := range all {
		set.Add(all[i].Name, &all[i])
	}
	groups := crashgroup.Publish(set.Groups())
	i := slices.IndexFunc(groups, func(g *v1alpha1.CrashGroup) bool { return g.Name == crashgroup.Name(last) })
	return crashgroup.Assess(groups[i], last.Spec.Process.Time.Time).Label
}

func TestStrippedCrashOfTheSecondRuleHidesNoNewBug(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.CrashVersion("checkout-v1-a", "v1", 20*24*time.Hour)
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	c.Crashes[0].Status.Summary = &v1alpha1.CrashSummary{
		Frames: []v1alpha1.CrashFrame{{Module: "/app", Address: "0x1", Offset: "0x1"}},
		Group:  &v1alpha1.CrashGroupKey{Rule: 2, Signature: "stripped"},
	}
	crash.SetGroup(&c.Crashes[1])
	if code := c.Run("gate", "deployment/checkout"); code != 8 {
		t.Errorf("exit code %d, want 8: %s", code, &c.Out)
	}
}
