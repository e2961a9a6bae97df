// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"crypto/rand"
	"slices"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/storage/storagetest"
)

// fails returns the field fault of an environment in which the requests fail with an error of the
// given kind.
func fails(kind error, ops ...storagetest.Op) func(storagetest.Op, string) error {
	return func(op storagetest.Op, key string) error {
		if slices.Contains(ops, op) {
			return &storage.Error{Op: string(op), Key: key, Kind: kind}
		}
		return nil
	}
}

func TestExitCodes(t *testing.T) {
	for _, tc := range []struct {
		name  string
		fault func(storagetest.Op, string) error
		code  int
		pods  []string
	}{
		{"success", nil, exitDone, nil},
		{"removals are denied", fails(storage.ErrDenied, storagetest.OpDelete), exitIncomplete, []string{"old"}},
		{"the store becomes unavailable", fails(storage.ErrUnavailable, storagetest.OpDelete, storagetest.OpPing), exitUnavailable, []string{"old"}},
		{"the store is unavailable", fails(storage.ErrUnavailable, storagetest.OpList), exitUnavailable, []string{"old"}},
		{"lists are denied", fails(storage.ErrDenied, storagetest.OpList), exitUnavailable, []string{"old"}},
		{"lists of uploads are denied", fails(storage.ErrDenied, storagetest.OpUploads), exitIncomplete, nil},
		{"reads are denied", fails(storage.ErrDenied, storagetest.OpOpen), exitIncomplete, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			e := newEnvironment(t)
			e.dump("a/old/main", 31*day, 10)
			e.fault = tc.fault
			e.want(e.run("--max-age=30d", "--gone-namespace-grace=1d"), tc.code, tc.pods...)
		})
	}
	t.Run("removals fail before a dump expires", func(t *testing.T) {
		for fault, code := range map[error]int{storage.ErrDenied: exitIncomplete, storage.ErrUnavailable: exitDone} {
			e := newEnvironment(t)
			e.dump("a/new/main", day, 10)
			e.put(journal.Prefix+rand.Text(), "{}", day)
			e.fault = fails(fault, storagetest.OpDelete)
			e.want(e.run("--max-age=30d"), code, "new")
		}
	})
	t.Run("the store does not exist", func(t *testing.T) {
		e := newEnvironment(t)
		e.want(e.runContext(t.Context(), store+"/nonexistent"), exitUnavailable)
	})
	t.Run("the context is canceled", func(t *testing.T) {
		e := newEnvironment(t)
		e.dump("a/old/main", 31*day, 10)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		e.want(e.runContext(ctx, store, "--max-age=30d"), exitStopped, "old")
	})
	t.Run("the timeout expires", func(t *testing.T) {
		e := newEnvironment(t)
		e.dump("a/old/main", 31*day, 10)
		e.want(e.run("--max-age=30d", "--timeout=1ns"), exitStopped, "old")
	})
}
