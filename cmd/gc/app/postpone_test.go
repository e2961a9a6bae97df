// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// oldDumps stores n dumps with different ages of more than 30 days, and returns the names of their
// pods, the oldest first.
func (e *environment) oldDumps(n, size int) (pods []string) {
	for i := range n {
		pods = append(pods, fmt.Sprintf("pod-%02d", i))
		e.dump("a/"+pods[i]+"/main", time.Duration(100-i)*day, size)
	}
	return pods
}

func TestRemovalOfWholeBucketIsPostponed(t *testing.T) {
	e := newEnvironment(t)
	all := e.oldDumps(25, 10)
	textfile := filepath.Join(t.TempDir(), "gc.prom")
	e.want(e.run("--max-age=30d", "--metrics-textfile="+textfile), exitIncomplete, all...)
	e.contains(e.log, "Postponed removals")
	e.contains(e.log, "postponed=25")
	if text, err := os.ReadFile(textfile); err != nil || !strings.Contains(string(text), "coredump_gc_held_dumps 25") {
		t.Errorf("metrics: %v\n%s", err, text)
	}
	e.want(e.run("--max-age=30d", "--dry-run"), exitIncomplete, all...)
	e.contains(e.out, "Postponed")
	e.want(e.run("--max-age=30d", "--max-delete-percent=100", "--dry-run"), exitDone, all...)

	e.now = now.Add(3*day - time.Minute)
	e.want(e.run("--max-age=30d"), exitIncomplete, all...)
	e.now = now.Add(3 * day)
	e.want(e.run("--max-age=30d"), exitDone)

	e = newEnvironment(t)
	e.oldDumps(25, 10)
	e.want(e.run("--max-age=30d"), exitIncomplete, all...)
	e.want(e.run("--max-age=30d", confirm), exitDone)
}

func TestRemovalOfMostCrashRecordsIsPostponed(t *testing.T) {
	e := newEnvironment(t)
	e.dump("a/pod/main", day, 10)
	for i := range 25 {
		e.crash("a", "1", time.Duration(40+i)*day)
	}
	left := func() int { return len(e.files()) - 3 } // without the dump, and the begin of the history
	e.want(e.run("--max-crash-age=30d"), exitIncomplete, "pod")
	e.contains(e.log, "postponedCrashRecords=25")
	if left() != 26 { // with the state
		t.Errorf("%d objects are left", left())
	}
	e.want(e.run("--max-crash-age=30d", confirm), exitDone, "pod")
	if left() != 1 {
		t.Errorf("after a confirmation, %d objects are left", left())
	}
}

func TestRemovalsStayPostponedIfStateCannotBeSaved(t *testing.T) {
	e := newEnvironment(t)
	all := e.oldDumps(25, 10)
	e.fault = fails(storage.ErrUnavailable, storagetest.OpPut)
	for range 2 {
		e.want(e.run("--max-age=30d"), exitIncomplete, all...)
		e.now = e.now.Add(4 * day)
	}
	e.contains(e.log, "Failed to save the state for later runs")
}

// A full store can deny writes too.
func TestDelayContinuesIfStateCanNoLongerBeSaved(t *testing.T) {
	e := newEnvironment(t)
	all := e.oldDumps(25, 10)
	e.want(e.run("--max-age=30d"), exitIncomplete, all...)
	e.fault = fails(storage.ErrDenied, storagetest.OpPut)
	e.now = now.Add(day)
	e.want(e.run("--max-age=30d"), exitIncomplete, all...)
	e.now = now.Add(3 * day)
	e.want(e.run("--max-age=30d"), exitIncomplete)
}

// Some stores deny access to a state that does not exist yet.
func TestUnreadableStateDoesNotEndDelay(t *testing.T) {
	e := newEnvironment(t)
	all := e.oldDumps(25, 10)
	e.fault = fails(storage.ErrDenied, storagetest.OpOpen)
	e.want(e.run("--max-age=30d"), exitIncomplete, all...)
}

func TestRunWithoutWritePermissionKeepsWhatWouldWait(t *testing.T) {
	e := newEnvironment(t)
	all := e.oldDumps(40, 10)
	e.fault = fails(storage.ErrDenied, storagetest.OpPut)
	for range 5 {
		e.want(e.run("--max-age=30h"), exitIncomplete, all...)
		e.contains(e.log, "the permission to write below _gc/")
		e.now = e.now.Add(day)
	}
}

func TestWrongClockDoesNotEndHold(t *testing.T) {
	e := newEnvironment(t)
	all := e.oldDumps(25, 1<<20)
	e.want(e.run("--max-bytes=2Mi"), exitIncomplete, all...)
	for _, skew := range []time.Duration{365 * day, -365 * day} {
		e.storeTime = now.Add(skew)
		e.want(e.run("--max-bytes=2Mi"), exitIncomplete, all...)
		e.storeTime = now
		e.want(e.run("--max-bytes=2Mi"), exitIncomplete, all...)
	}
}

// A full store is a likely time for a new limit with a wrong unit.
func TestLargeRemovalInAFullStoreNeedsAConfirmation(t *testing.T) {
	e := newEnvironment(t)
	all := e.oldDumps(40, 10)
	e.fault = fails(storage.ErrFull, storagetest.OpPut)
	e.want(e.run("--max-age=30d"), exitIncomplete, all...)
	e.contains(e.log, "remove them now with kubectl coredump admin prune")
	e.want(e.run("--max-age=30d", confirm), exitIncomplete) // the store is still full
}
