// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"context"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

var start = time.Date(2026, 9, 21, 14, 0, 0, 0, time.UTC)

// memoryStore is a Store in memory.
type memoryStore struct {
	mu       sync.Mutex
	err      error
	refuse   func(*v1alpha1.PodCrash) bool // may be nil
	attempts int                           // calls of Put
	puts     int                           // objects that did not exist
	crash    map[storage.CrashKey]*v1alpha1.PodCrash
	written  map[storage.CrashKey]time.Time
	core     map[storage.CrashKey]v1alpha1.CoreStatus
}

func (s *memoryStore) Put(_ context.Context, k storage.CrashKey, c *v1alpha1.PodCrash) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempts++
	if s.err != nil {
		return s.err
	}
	if _, err := storage.EncodeCrash(k, c); err != nil {
		return err
	}
	if s.refuse != nil && s.refuse(c) {
		return storage.ErrRefused
	}
	if s.crash[k] == nil {
		s.crash[k] = c
		s.written[k] = time.Now()
		s.puts++
	}
	return nil
}

func (s *memoryStore) PutWithLog(ctx context.Context, k storage.CrashKey, c *v1alpha1.PodCrash, _ []byte) error {
	c.Status.Log = v1alpha1.LogStored
	return s.Put(ctx, k, c)
}

func (s *memoryStore) PutCore(_ context.Context, k storage.CrashKey, c *v1alpha1.PodCrash) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, exists := s.core[k]; s.err == nil && !exists {
		s.core[k] = c.Status.Core
		s.puts++
	}
	return s.err
}

// crashes returns the number of crashes in all records.
func (s *memoryStore) crashes() (n int) {
	for _, c := range s.crash {
		n++
		if c.Status.Repeats != nil {
			n += int(c.Status.Repeats.Count)
		}
	}
	return n
}

type fixture struct {
	*Recorder
	// options apply from the next restart.
	options Options
	spool   *spool.Spool
	store   *memoryStore
	pid     int64
}

func newFixture(t *testing.T) *fixture {
	s, err := spool.Open(filepath.Join(required.MemoryDir(t), "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	f := &fixture{
		spool: s,
		store: &memoryStore{
			crash: map[storage.CrashKey]*v1alpha1.PodCrash{}, written: map[storage.CrashKey]time.Time{},
			core: map[storage.CrashKey]v1alpha1.CoreStatus{},
		},
	}
	f.restart(t)
	return f
}

func (f *fixture) restart(t *testing.T) {
	t.Helper()
	var err error
	f.Recorder, err = New(f.spool, f.store, f.options)
	must(t, err)
}

var must = required.NoError

// crashed returns a crash of the container at the current time, and its entry. suppressed is "" for
// a crash with a core.
func (f *fixture) crashed(t *testing.T, function string, suppressed spool.Reason) (*spool.Entry, *publish.Crash) {
	t.Helper()
	f.pid++
	e, c := crashed(t, f.spool, f.pid, time.Now(), function, suppressed)
	t.Cleanup(func() { e.Close() })
	return e, c
}

func crashed(t testing.TB, s *spool.Spool, pid int64, at time.Time, function string, suppressed spool.Reason) (*spool.Entry, *publish.Crash) {
	m := &spool.Meta{Mode: "pipe", BootID: "b", HostPID: pid, StartTime: 7, CrashTime: at.UnixNano(), Signal: 11, Exe: "/app/server"}
	w, err := s.Create(spool.NewName(m))
	must(t, err)
	must(t, w.WriteMeta(m))
	must(t, w.Finish(spool.Outcome{Suppressed: suppressed}))
	e, err := s.Entry(w.Name())
	must(t, err)
	c, err := load(e, function)
	must(t, err)
	return e, c
}

// load returns the crash of an entry with a stack of one function.
func load(e *spool.Entry, function string) (*publish.Crash, error) {
	c, err := publish.Load(e)
	if err != nil {
		return nil, err
	}
	c.Container = identity.Container{Namespace: "shop", NamespaceUID: "ns-1", Pod: "web-0", PodUID: "p-1", Container: "app", Verified: true}
	c.Trace = &stacktrace.Report{
		Crash: corefile.CrashInfo{Class: 2, Signal: 11, Threads: 1, Executable: "/app/server"}, Complete: true,
		Stacks: []stacktrace.Stack{{Count: 1, Frames: []stacktrace.Frame{{Function: function, Module: "/app/server"}}}},
	}
	return c, nil
}

func (f *fixture) add(t *testing.T, function string, suppressed spool.Reason) {
	t.Helper()
	e, c := f.crashed(t, function, suppressed)
	must(t, f.Add(t.Context(), e, c))
	e.Close()
}

// tick does the work of Run once.
func (f *fixture) tick(t *testing.T) {
	t.Helper()
	must(t, f.endCollections(false))
	must(t, f.storeAll(t.Context()))
}

func (f *fixture) ready(t *testing.T) int {
	t.Helper()
	names, err := f.spool.Ready()
	must(t, err)
	return len(names)
}
