// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

// fakeTracer returns a stack with one variable function.
type fakeTracer struct {
	function   string
	incomplete bool
	err        error
}

func (f *fakeTracer) Trace(_ context.Context, core *os.File, files []corestack.File) (*stacktrace.Report, error) {
	if _, err := core.Stat(); err != nil || len(files) != 1 || files[0].Address != 0x4000 {
		return nil, errors.New("missing core or mapped file")
	}
	r := report(f.function)
	r.Complete = !f.incomplete
	return r, f.err
}

// report returns the report of a crash in strlen, which the given function has called.
func report(function string) *stacktrace.Report {
	frames := []stacktrace.Frame{{Function: "strlen", Module: "libc"}, {Function: function, Module: "a"}, {Function: "main", Module: "a"}}
	return &stacktrace.Report{Complete: true, Stacks: []stacktrace.Stack{{Count: 1, Frames: frames}}, BuildIDs: []string{"00ff"}}
}

// open opens a mapped file of the process.
func (f *fixture) open(t *testing.T, crash *ipc.Request) *os.File {
	t.Helper()
	mapped, err := os.Create(filepath.Join(t.TempDir(), "program"))
	must(t, err)
	f.Opened(crash, []corestack.File{{Address: 0x4000, File: mapped}})
	return mapped
}

// crash handles a crash of a process with one mapped file, and returns its entry.
func (f *fixture) crash(t *testing.T, changes ...func(*spool.Meta)) *spool.Entry {
	t.Helper()
	w, crash := f.begin(t)
	for _, change := range changes {
		change(&crash.Meta)
	}
	if d := f.Decide(t.Context(), crash); d.Action != capture.Keep {
		t.Fatalf("Decide = %+v, want Keep", d)
	}
	mapped := f.open(t, crash)
	e := f.end(t, w, crash, spool.Outcome{Answered: true, Truncated: f.truncated})
	if _, err := mapped.Stat(); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("the mapped file is open: %v", err)
	}
	return e
}

func TestStackTracesAreSaved(t *testing.T) {
	f := newFixture(t)
	f.tracer.function = "check_cart"
	r := publish.LoadStacks(f.crash(t))
	if r == nil || r.Stacks[0].Frames[1].Function != "check_cart" {
		t.Errorf("saved stacks = %+v, want check_cart in frame 1", r)
	}
}

func TestMappedFilesAreClosedBeforeOtherWork(t *testing.T) {
	f := newFixture(t)
	gathering := make(chan struct{})
	f.gathered = func(context.Context) { <-gathering }
	w, crash := f.begin(t)
	f.Decide(t.Context(), crash)
	mapped := f.open(t, crash)
	finish(t, w, spool.Outcome{Answered: true})
	f.Ended(crash)
	var err error
	for end := time.Now().Add(patience); err == nil && time.Now().Before(end); time.Sleep(time.Millisecond) {
		_, err = mapped.Stat()
	}
	if !errors.Is(err, fs.ErrClosed) {
		t.Errorf("the mapped file is open: %v", err)
	}
	close(gathering)
	f.wait(t, crash.Entry).Close()
}

func TestDumpIsKeptWithoutStackTraces(t *testing.T) {
	f := newFixture(t)
	f.tracer.err = errors.New("killed")
	core, err := f.crash(t).OpenCore()
	must(t, err)
	core.Close()
}

func TestOnlyDumpsWithTheSameStackAreRepeats(t *testing.T) {
	f := newFixture(t)
	for i, c := range []struct {
		function             string
		incomplete, repeated bool
	}{
		{"load_name", false, false}, {"load_name", false, false}, {"load_name", false, true},
		{"send_mail", false, false}, {"load_name", false, true}, {"load_name", true, false},
	} {
		f.tracer.function = c.function
		f.tracer.incomplete = c.incomplete
		e := f.crash(t)
		o, err := e.Outcome()
		must(t, err)
		_, err = e.OpenCore()
		if (o.Suppressed == spool.ReasonRepeated) != c.repeated || errors.Is(err, fs.ErrNotExist) != c.repeated {
			t.Errorf("dump %d: %+v, %v", i, o, err)
		}
	}
}

// The stack of a Go program is at the beginning of its core, and is complete in a truncated one.
func TestCompleteDumpIsNoRepeatOfTruncatedOnes(t *testing.T) {
	f := newFixture(t)
	for i, c := range []struct {
		truncated spool.Reason
		repeated  bool
	}{
		{spool.ReasonTooLarge, false}, {spool.ReasonTooLarge, false}, {spool.ReasonTooLarge, true},
		{"", false}, {"", false}, {"", true},
	} {
		f.truncated = c.truncated
		o, err := f.crash(t).Outcome()
		must(t, err)
		if (o.Suppressed == spool.ReasonRepeated) != c.repeated {
			t.Errorf("dump %d: %+v", i, o)
		}
	}
}
