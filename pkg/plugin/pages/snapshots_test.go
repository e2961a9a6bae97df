// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// snapshots returns n snapshots of a deadlock.
func snapshots(n int) []v1alpha1.PodCrash {
	all := make([]v1alpha1.PodCrash, n)
	for i := range all {
		c := &all[i]
		c.Namespace = "shop"
		c.Spec.PodName = fmt.Sprint("bank-", i)
		c.Name = c.Spec.PodName + ".app.id"
		c.Spec.Process.Snapshot = true
		c.Spec.Process.Time.Time = now
		c.Status.Summary = &v1alpha1.CrashSummary{
			Text: "Snapshot of a running process with 2 threads", Hang: "Deadlock: thread 8 waits", HangTitle: "Deadlock in transfer",
			Stacks: []v1alpha1.ThreadStack{{Count: 1, HangRole: v1alpha1.HangDeadlocked, Frames: []v1alpha1.CrashFrame{{Function: "transfer"}}}},
		}
	}
	return all
}

// withSnapshots is a cluster in which nothing has crashed.
type withSnapshots struct {
	*cluster
	found Snapshots
}

func (c withSnapshots) Snapshots(context.Context) ([]v1alpha1.PodCrash, error) {
	return c.found.Items, c.found.Err
}

func TestHeapDumpsAreNotCalledSnapshots(t *testing.T) {
	found := Snapshots{Items: snapshots(4)}
	holders := []v1alpha1.HeapVariable{{Name: "Audit.entries", Type: "LinkedList", Bytes: 40 << 20}}
	for i, dump := range []*v1alpha1.JavaDump{
		{OutOfMemory: true, ObjectBytes: 45 << 20, Variables: holders}, {ObjectBytes: 45 << 20, Variables: holders}, nil,
	} {
		c := &found.Items[i]
		c.Spec.Capture = v1alpha1.Capture{Format: "hprof", File: "java.hprof", Volume: "dumps"}
		c.Spec.JavaHeapLimit = 48 << 20
		c.Status.Summary = &v1alpha1.CrashSummary{Heap: &v1alpha1.HeapProfile{JavaDump: dump}}
	}
	contains(t, save(t, "heapdumps.html", groupsPage(nil, found, "")), "3 heap dumps, 1 snapshot",
		">heap dump: the JVM had an OutOfMemoryError<", ">40 of 48 MiB in Audit.entries (LinkedList)<",
		">heap dump (hprof)<", ">largest holder: 40 MiB in Audit.entries", ">java.hprof from the volume dumps<")
	contains(t, string(groupsPage(nil, found, "audit")), ">2 heap dumps<")
}

func TestFirstPageListsSnapshots(t *testing.T) {
	page := func(found Snapshots, query string) string {
		s := newServer(withSnapshots{&cluster{}, found})
		return get(s, http.MethodGet, s.URL(query), nil).Body.String()
	}
	many := Snapshots{Items: snapshots(maxSnapshots + 3)}
	listed := save(t, "snapshots.html", []byte(page(many, "")))
	contains(t, listed, "23 snapshots", `/crash/shop/bank-0.app.id">Deadlock in transfer<`, "thread 8 waits", "bank-19", "3 more")
	if strings.Contains(listed, "No crash is recorded") {
		t.Error("the page says that nothing has crashed, instead of only listing the snapshots")
	}
	contains(t, page(many, "?filter=deadlock+bank-22"), "1 snapshot<", "bank-22")
	contains(t, page(many, "?filter=namespace:shop+bank-22"), "1 snapshot<", "bank-22")
	contains(t, page(many, "?filter=namespace:sho"), "No crash matches the filter.")
	contains(t, page(many, "?filter=other"), "No crash matches the filter.")
	contains(t, page(Snapshots{Err: errors.New("no answer")}, ""), "Snapshots and heap dumps are not shown: no answer.")
}
