// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
)

// addCrashes adds a crash of the pods prefix-0 and following, each a second older than the last.
func addCrashes(c *clustertest.Cluster, prefix string, n int, age time.Duration) {
	for i := range n {
		at := clustertest.Now.Add(-age - time.Duration(i)*time.Second)
		crash := v1alpha1.PodCrash{}
		crash.SetGroupVersionKind(v1alpha1.SchemeGroupVersion.WithKind("PodCrash"))
		crash.Namespace = "shop"
		crash.Spec.PodName = fmt.Sprint(prefix, "-", i)
		crash.Name = crash.Spec.PodName + ".app." + at.Format("20060102t150405z") + "-0123456789"
		crash.ResourceVersion = fmt.Sprint(at.UnixNano())
		crash.Spec.Process.Time = metav1.NewTime(at)
		crash.Status.Core = clustertest.Limited
		c.Crashes = append(c.Crashes, crash)
	}
}

func expectRows(c *clustertest.Cluster, prefix string, want int) {
	c.Helper()
	if got := strings.Count("\n"+c.Out.String(), "\n"+prefix); got != want {
		c.Errorf("got %d rows that begin with %s, want %d; %s", got, prefix, want, &c.Err)
	}
}

func TestOnlyATerminalGetsTheNewestCrashes(t *testing.T) {
	c := clustertest.New(t, Command)
	c.EmptyPages = true
	addCrashes(c, "loop", 700, time.Minute)
	c.Expect(0, nil, "list")
	expectRows(c, "loop-", 700)
	c.TerminalWidth = 120
	for _, args := range []string{"list --all", "list --sort-by=name", "list --facts -o name"} {
		c.Expect(0, nil, strings.Fields(args)...)
		expectRows(c, "loop-", 700)
	}
	c.Requests = nil
	c.Expect(0, []string{"loop-0.", "loop-299.", "only the newest 300 records", "add --all"}, "list")
	expectRows(c, "loop-", cluster.Newest)
	if count(c, "limit=") != 2 {
		t.Errorf("got the requests %q, want the empty page and one more", c.Requests)
	}
	c.Run("__complete", "list", "loop-0")
	expectRows(c, "loop-0.", 1)
}

func TestTerminalDoesNotWaitForManyOldDumps(t *testing.T) {
	c := clustertest.New(t, Command)
	c.TerminalWidth = 120
	addCrashes(c, "old", 700, 2*cluster.Recent)
	for _, crash := range c.Crashes {
		c.Dumps = append(c.Dumps, v1alpha1.CoreDump{ObjectMeta: crash.ObjectMeta, Spec: crash.Spec})
	}
	c.Crashes = nil
	c.Expect(0, []string{"old-0.", "add --all"}, "list")
	if count(c, "continue=") > 0 {
		t.Errorf("got the requests %q, want only first pages", c.Requests)
	}
	c.Dumps = c.Dumps[:cluster.Newest]
	if c.Expect(0, []string{"old-299."}, "list"); c.Err.Len() > 0 {
		t.Errorf("got %q for a complete list, want no note", &c.Err)
	}
}

func TestSinceFindsTheRepeatsOfAnOlderRecord(t *testing.T) {
	c := clustertest.New(t, Command)
	addCrashes(c, "loop", 700, 15*time.Minute)
	c.Crashes[699].Status.Repeats = &v1alpha1.CrashRepeats{Count: 5, LastTime: metav1.NewTime(clustertest.Now)}
	for _, c.TerminalWidth = range []int{0, 120} {
		c.Expect(0, []string{"loop-699."}, "list", "--since=10m")
	}
}

func failWatch(w http.ResponseWriter, err *apierrors.StatusError) {
	err.ErrStatus.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
	clustertest.Reply(w, map[string]any{"type": "ERROR", "object": err.ErrStatus})
}

func TestWatchPrintsEachCrashOnceAcrossARunOfGC(t *testing.T) {
	c := clustertest.New(t, Command)
	c.TerminalWidth = 120
	addCrashes(c, "loop", 700, 20*time.Minute)
	watches := 0
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if !r.URL.Query().Has("watch") {
			return false
		}
		if watches++; watches == 1 {
			for _, halfRemoved := range []v1alpha1.PodCrash{c.Crashes[0], c.Crashes[699]} {
				halfRemoved.Status.Core = clustertest.Pending
				clustertest.Reply(w, map[string]any{"type": "MODIFIED", "object": halfRemoved})
			}
			failWatch(w, apierrors.NewResourceExpired("list again"))
			return true
		}
		c.Crashes = c.Crashes[200:]
		addCrashes(c, "new", 400, 0)
		addCrashes(c, "late", 1, 50*time.Minute)
		c.Crashes[len(c.Crashes)-1].ResourceVersion = fmt.Sprint(clustertest.Now.UnixNano())
		failWatch(w, apierrors.NewRequestEntityTooLargeError("watch a pod"))
		return true
	}
	c.Expect(1, []string{"add --all", "watch a pod"}, "list", "-w")
	expectRows(c, "loop-", cluster.Newest)
	expectRows(c, "new-", 400)
	expectRows(c, "late-", 1)
}

func TestRefusedWatchFailsAfterTheList(t *testing.T) {
	c := clustertest.New(t, Command)
	addCrashes(c, "loop", 1, 0)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("watch") {
			clustertest.Refuse(w, apierrors.NewRequestEntityTooLargeError("watch a pod"))
		}
		return r.URL.Query().Has("watch")
	}
	c.Expect(1, []string{"loop-0.", "watch a pod"}, "list", "-w")
}
