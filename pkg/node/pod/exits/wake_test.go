// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

func TestOnlyAClosedLogWakes(t *testing.T) {
	root := t.TempDir()
	required.NoError(t, os.MkdirAll(root+"/old/app", 0o700))
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	required.NoError(t, err)
	defer unix.Close(fd)
	w := logWatch{fd: fd, dirs: map[int32]logDir{}}
	w.add(logDir{path: root})
	expect := func(after string, want bool) {
		t.Helper()
		events := make([]byte, 16<<10)
		n, _ := unix.Read(fd, events)
		if got := w.handle(events[:max(n, 0)], logDir{path: root}); got != want || w.err != nil {
			t.Errorf("after %s, the watch wakes: %t (%v), want %t", after, got, w.err, want)
		}
	}
	for _, dir := range []string{"old/app", "old/proxy", "new/app"} {
		required.NoError(t, os.MkdirAll(filepath.Join(root, dir), 0o700))
		expect("the creation of "+dir, false)
		log, err := os.Create(filepath.Join(root, dir, "0.log"))
		required.NoError(t, err)
		_, err = log.WriteString("line")
		required.NoError(t, err)
		_, err = os.ReadFile(log.Name())
		required.NoError(t, err)
		expect("a line in "+dir, false)
		required.NoError(t, log.Close())
		expect("the end of "+dir, true)
	}
	required.NoError(t, os.RemoveAll(root+"/old"))
	expect("the removal of a pod", false)
	if len(w.dirs) != 3 {
		t.Errorf("the watches are %v, want those of the root and the new pod", w.dirs)
	}
}

func TestListsAreFrequentOnlyAfterAClosedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		closed := make(chan struct{}, 1)
		const wake = 61 * time.Second
		time.AfterFunc(wake, func() { closed <- struct{}{} })
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		start := time.Now()
		var all, soon int
		repeat(ctx, closed, func() {
			all++
			if since := time.Since(start) - wake; since >= 0 && since < 500*time.Millisecond {
				soon++
			}
		})
		if soon < 5 || all > 75 {
			t.Errorf("%d lists in two minutes, %d of them just after the end of a log; want at most 75, and at least 5", all, soon)
		}
	})
}
