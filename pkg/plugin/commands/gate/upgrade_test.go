// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"testing"
	"time"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestCrashesWithoutStacksMakeNoNewBugKnown(t *testing.T) {
	for _, versions := range [][]string{{"v1"}, {"v1", "v2"}} {
		c := clustertest.New(t, Command)
		c.RollOut(3)
		for _, v := range versions {
			c.CrashVersion("checkout-"+v+"-a", v, map[string]time.Duration{"v1": 20 * 24 * time.Hour, "v2": 2 * time.Minute}[v])
			c.Crashes[len(c.Crashes)-1].Status.Summary = nil
		}
		c.CrashVersion("checkout-v2-b", "v2", time.Minute)
		crash.SetGroup(&c.Crashes[len(c.Crashes)-1])
		if code := c.Run("gate", "deployment/checkout"); code != 8 {
			t.Errorf("crashes without stacks in %v: exit code %d, want 8: %s", versions, code, &c.Out)
		}
	}
}

// A node of release 0.6.0 records only the core of the worker, and not the error of its pool.
func TestKnownCrashUnderAPythonPoolCountsOnceAfterAnUpgrade(t *testing.T) {
	end := clustertest.Now.Add(-time.Minute)
	var log []byte
	for _, line := range []string{
		"WARNING: No module named 'ujson'", "Traceback (most recent call last):", `  File "/app/main.py", line 9, in run`,
		"concurrent.futures.process.BrokenProcessPool: A process in the process pool was terminated abruptly",
	} {
		log = append(log, end.Format(time.RFC3339)+" stderr "+line+"\n"...)
	}
	e := &podexit.Evidence{
		Run: podexit.NewRun(1, "Error", "", end.Add(-time.Minute), end), Status: &podexit.Status{}, Dumped: true, DumpTime: end.Add(-time.Second),
	}
	e.SetLog(log, lastwords.Trace(log, end))
	if v := podexit.Judge(e, end); v.Why != podexit.HasCore {
		t.Fatalf("the verdict about the pool is %+v, want no record beside the core", v)
	}
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.CrashVersion("checkout-v1-a", "v1", 20*24*time.Hour)
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	c.Expect(0, []string{`"kind": "Known"`, `"count": 1`}, "gate", "deployment/checkout", "-o", "json")
}
