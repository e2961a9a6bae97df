// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
)

// watchDuring runs list --watch, and calls change after the first list. It returns the printed rows
// when the list has been requested again.
func watchDuring(c *clustertest.Cluster, change func(), args ...string) (rows []string) {
	c.Helper()
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	done := make(chan int)
	go func() { done <- c.RunIn(ctx, append([]string{"list", "-w"}, args...)...) }()
	waitFor(c.TB, func() bool { return count(c, "/coredumps?") > 1 })
	change()
	lists := count(c, "/coredumps?")
	waitFor(c.TB, func() bool { return count(c, "/coredumps?") > lists+2 })
	cancel()
	if code := <-done; code != 0 {
		c.Errorf("exit code %d: %s", code, &c.Err)
	}
	return strings.Split(strings.TrimSpace(c.Out.String()), "\n")
}

func TestWatchPollsIfTheServerHasNoWatch(t *testing.T) {
	c := clustertest.New(t, Command)
	names := []string{c.Dump("checkout", time.Hour, []byte("x")).Name}
	rows := watchDuring(c, func() { names = append(names, c.Dump("api", time.Minute, []byte("y")).Name) }, "-o", "name")
	if !slices.Equal(rows, names) {
		t.Errorf("printed %q, want %q", rows, names)
	}
}

// New rows are aligned with the header and the previous rows.
func TestWatchAlignsNewRows(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout-7d9c5b", time.Hour, []byte("x"))
	rows := watchDuring(c, func() { c.Dump("api", time.Minute, []byte("y")) })
	if len(rows) != 3 {
		t.Fatalf("printed %q", rows)
	}
	for column, cell := range map[string]string{"EXECUTABLE": "server", "ERROR": "SIGSEGV", "CORE": "1"} {
		at := strings.Index(rows[0], column)
		for _, row := range rows[1:] {
			if !strings.HasPrefix(row[at:], cell) {
				t.Errorf("%s is not aligned with its header: %q", cell, rows)
			}
		}
	}
}

func TestWatchPrintsACrashAgainWhenItsCoreIsStored(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := c.Crash("checkout", time.Minute, clustertest.Pending).Name
	rows := watchDuring(c, func() { c.Dump("checkout", time.Minute, []byte("core")) })
	if len(rows) != 3 || !strings.HasPrefix(rows[1], crash) || !strings.Contains(rows[1], "pending") || !strings.HasPrefix(rows[2], crash) {
		t.Errorf("printed %q", rows)
	}
}

func TestWatchPrintsAGroupAgainWhenItChanges(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("cart", time.Hour, []byte("x"))
	c.Crash("api", time.Hour, clustertest.Limited)
	rows := watchDuring(c, func() { c.Crash("api", time.Minute, clustertest.Limited) }, "--group", "-o", "custom-columns=W:.spec.workload,C:.status.count")
	if got, want := strings.Join(strings.Fields(strings.Join(rows, " ; ")), " "), "W C ; pod/api 1 ; pod/cart 1 ; pod/api 2"; got != want {
		t.Errorf("printed %q, want %q", got, want)
	}
}

// count returns the number of requests that contain the text.
func count(c *clustertest.Cluster, text string) (n int) {
	c.Lock()
	defer c.Unlock()
	for _, r := range c.Requests {
		if strings.Contains(r, text) {
			n++
		}
	}
	return n
}

func waitFor(t testing.TB, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timeout")
		}
	}
}
