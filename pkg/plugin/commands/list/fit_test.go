// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
)

const secretLine = "FATAL login with hunter2 failed"

func newTerminal(t *testing.T, width int) *clustertest.Cluster {
	logTimeout = time.Minute
	t.Cleanup(func() { logTimeout = cluster.LogLinesTimeout })
	c := clustertest.New(t, Command)
	c.TerminalWidth = width
	return c
}

// addExit adds an exit of its own workload, and its group.
func addExit(c *clustertest.Cluster, workload, pod string, age time.Duration, line string) *v1alpha1.PodCrash {
	exit := c.Exit(pod, age, line)
	exit.Spec.Owner.Name = workload
	exit.Spec.Process.Exit.ErrorClass = "ConnectionRefused"
	crash.SetExit(exit, nil)
	s := &c.GroupOf(exit).Status
	s.LastTime = exit.Spec.Process.Time
	s.NewestCrash = exit.Name
	summary := exit.Status.Summary
	s.Reason = summary.Code
	s.Title = summary.Title
	s.Text = summary.Text
	s.Frames = summary.Frames
	return exit
}

var bothLists = [][]string{{"list"}, {"list", "--group"}}

func TestOnlyReadersOfLogsSeeThemAndOnlyInATerminal(t *testing.T) {
	for _, stored := range []string{secretLine + "\a", ""} {
		c := newTerminal(t, 200)
		addExit(c, "pay", "pay-0", time.Minute, stored)
		c.Restarted(time.Minute, secretLine)
		expectNoLog := func(args ...string) {
			t.Helper()
			c.Requests = nil
			c.Expect(0, []string{"pay"}, args...)
			if output := c.Out.String() + c.Err.String(); strings.Contains(output, "hunter2") || strings.Contains(output, "role") {
				t.Errorf("%q in %d columns prints %q, want nothing about the log", args, c.TerminalWidth, output)
			}
		}
		for _, list := range bothLists {
			c.Expect(0, []string{"CRASHED IN", secretLine}, list...)
			for _, flags := range []string{"-o wide", "--facts", "--facts -o json", "--facts -o name"} {
				expectNoLog(slices.Concat(list, strings.Fields(flags))...)
			}
			c.TerminalWidth = 0
			if expectNoLog(list...); count(c, "/log") > 0 {
				t.Errorf("%q in a pipe sends %q, want no request for a log", list, c.Requests)
			}
			c.TerminalWidth = 200
			c.Denied = map[string]bool{"get podcrashes/log": true, "get pods/log": true}
			expectNoLog(list...)
			c.Denied = nil
		}
	}
}

func TestWatchReadsNoLogs(t *testing.T) {
	for _, list := range bothLists {
		c := newTerminal(t, 200)
		addExit(c, "pay", "pay-0", time.Minute, secretLine)
		ctx, cancel := context.WithCancel(t.Context())
		rounds := 0
		c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, "/coredumps") || strings.HasSuffix(r.URL.Path, "/crashgroups") {
				if rounds++; rounds == 3 {
					cancel()
				}
			}
			return false
		}
		c.RunIn(ctx, append(list, "--watch")...)
		cancel()
		if out := c.Out.String(); !strings.Contains(out, "<none>") || strings.Contains(out, "hunter2") {
			t.Errorf("%q with --watch prints %q, want a row without the log", list, out)
		}
	}
}

func TestLogsCostFewRequests(t *testing.T) {
	c := newTerminal(t, 200)
	for i := range 50 {
		addExit(c, fmt.Sprint("w", i), fmt.Sprint("pay-", i), time.Duration(i+1)*time.Minute, fmt.Sprintf("FATAL number %d.", i))
	}
	requests := func(width int, list []string, texts ...string) int {
		c.TerminalWidth = width
		c.Requests = nil
		c.Expect(0, texts, list...)
		return len(c.Requests)
	}
	for i, list := range bothLists {
		piped := requests(0, list)
		want := (i + 1) * cluster.MaxLogLines // a group needs its newest crash
		if got := requests(200, list, "number 0.", "number 19.", "<none>") - piped; got != want {
			t.Errorf("%q sends %d more requests in a terminal, want %d: %q", list, got, want, c.Requests)
		}
		c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
			forbidden := strings.HasSuffix(r.URL.Path, "/log") || strings.Contains(r.URL.Path, "/pods/")
			if forbidden {
				clustertest.Refuse(w, apierrors.NewForbidden(v1alpha1.Resource("logs"), "", nil))
			}
			return forbidden
		}
		// Only the readers that have already begun are refused.
		if got := requests(200, list) - piped; got > 8*(i+2) {
			t.Errorf("%q sends %d more requests without permission, want at most %d: %q", list, got, 8*(i+2), c.Requests)
		}
		c.Serve = nil
	}
}

func TestLoopWithoutPodsShowsAnEarlierLog(t *testing.T) {
	c := newTerminal(t, 200)
	addExit(c, "pay", "pay-0", 2*time.Minute, secretLine)
	c.Groups = nil
	addExit(c, "pay", "pay-0", time.Minute, "")
	for _, list := range bothLists {
		c.Expect(0, []string{secretLine}, list...)
	}
}

func TestListDoesNotWaitForASlowLog(t *testing.T) {
	c := newTerminal(t, 200)
	logTimeout = 10 * time.Millisecond
	addExit(c, "pay", "pay-0", time.Minute, secretLine)
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		slow := strings.HasSuffix(r.URL.Path, "/log")
		if slow {
			<-r.Context().Done()
		}
		return slow
	}
	if c.Expect(0, []string{"connection refused"}, "list"); c.Err.Len() > 0 {
		t.Errorf("got %q, want no note", &c.Err)
	}
}

func TestNarrowListsKeepTheErrorTheTimeAndTheState(t *testing.T) {
	c := newTerminal(t, 0)
	addExit(c, "pay", "pay-7d9f6c8b5d-x2k4p", time.Minute, "FATAL cannot connect to postgres: connect ECONNREFUSED 10.0.3.7:5432")
	addExit(c, "mail", "mail-5c8d7b9f64-q7w2z", time.Hour, "Error: dial tcp 10.0.4.2:25: connection refused")
	for _, test := range []struct {
		width         int
		list, grouped string // the headers
	}{
		{0, "NAME EXECUTABLE ERROR CRASHED IN CORE AGE", "NAME ERROR CRASHED IN COUNT FIRST LAST STATE HISTORY"},
		{120, "NAME ERROR CRASHED IN CORE AGE", "NAME ERROR CRASHED IN COUNT LAST STATE HISTORY"},
		{100, "POD ERROR CRASHED IN CORE AGE", "NAME ERROR CRASHED IN COUNT LAST STATE"},
		{80, "POD ERROR CORE AGE", "NAME ERROR COUNT LAST STATE"},
	} {
		c.TerminalWidth = test.width
		for i, want := range []string{test.list, test.grouped} {
			c.Expect(0, []string{"exit code 3: connection refused"}, bothLists[i]...)
			lines := strings.Split(c.Out.String(), "\n")
			if got := strings.Join(strings.Fields(lines[0]), " "); got != want {
				t.Errorf("%q in %d columns has the header %q, want %q", bothLists[i], test.width, got, want)
			}
			if test.width > 0 && slices.ContainsFunc(lines, func(line string) bool { return len(line) > test.width }) {
				t.Errorf("%q exceeds %d columns:\n%s", bothLists[i], test.width, &c.Out)
			}
		}
	}
}

func TestTerminalHasNoEmptyColumn(t *testing.T) {
	c := newTerminal(t, 200)
	addExit(c, "pay", "pay-0", time.Minute, "")
	for _, list := range bothLists {
		if c.Expect(0, []string{"ERROR"}, list...); strings.Contains(c.Out.String()+c.Err.String(), "CRASHED IN") {
			t.Errorf("%q prints %q and %q, want no column CRASHED IN", list, &c.Out, &c.Err)
		}
	}
}
