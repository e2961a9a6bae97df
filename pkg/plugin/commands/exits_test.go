// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestExitsAreListedAndReportedLikeOtherCrashes(t *testing.T) {
	c := clustertest.New(t, Command)
	clustertest.KeyError.Record(c.Crash("mailer", time.Hour, clustertest.Limited))
	clustertest.ExitCode.Record(c.Crash("worker", time.Hour, clustertest.Limited))
	clustertest.OOMKill.Record(c.Crash("search", 2*time.Hour, clustertest.Limited))
	clustertest.OOMKill.Record(c.Crash("search", time.Hour, clustertest.Limited)).Status.Summary.Text += ": 431 of 512 MiB in cache.Put"
	for _, args := range [][]string{{"list"}, {"list", "--group"}} {
		c.Expect(0, nil, args...)
		out := strings.Join(strings.Fields(c.Out.String()), " ")
		for _, row := range []string{"KeyError render (mail.py:18)", "out of memory 431 of 512 MiB in cache.Put", "exit code 3 <none>"} {
			if strings.Count(out, row) != 1 || strings.Count(out, "out of memory") != 1 {
				t.Errorf("%v must print one row for each group, and one with %q:\n%s", args, row, &c.Out)
			}
		}
	}
	for pod, texts := range map[string][]string{
		"mailer": {"<h1>KeyError in render</h1>", "mail.py:18", "Exit code"},
		"search": {"<h1>out of memory</h1>", "431 of 512 MiB in cache.Put", "Memory limit"},
	} {
		code := c.Run("report", pod)
		for _, text := range texts {
			if code != 0 || !strings.Contains(c.Out.String(), text) {
				t.Errorf("the report of %s has the exit code %d, want 0 and the text %q", pod, code, text)
			}
		}
	}
}

func TestShortAnswerSaysWhyItsCoreIsTruncated(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Crash("pay-0", time.Minute, clustertest.Limited).Status.Summary = segfault()
	d := withCore(c)
	for reason, want := range map[string]int{"": 0, "the process was killed": 1} {
		d.Status.Truncated = reason != ""
		d.Status.TruncatedReason = reason
		for _, name := range []string{d.Name, d.Spec.PodName, "group/" + crashgroup.Name(d.PodCrash())} {
			for _, command := range []string{"info", "report"} {
				c.Run(command, name)
				if strings.Count(c.Out.String(), "The core is truncated: "+reason) != want {
					t.Errorf("%s %s prints\n%swant the note about the core %d times", command, name, &c.Out, want)
				}
			}
		}
	}
}
