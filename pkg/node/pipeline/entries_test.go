// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/spool"
)

// begin creates an entry, as corepipe does before it requests a decision.
func (f *fixture) begin(t *testing.T) (*spool.Writer, *ipc.Request) {
	t.Helper()
	m := newMeta()
	w, err := f.spool.Create(spool.NewName(m))
	must(t, err)
	must(t, w.WriteMeta(m))
	return w, &ipc.Request{Entry: w.Name(), Meta: *m}
}

// finish writes the core and the outcome.
func finish(t *testing.T, w *spool.Writer, o spool.Outcome) {
	t.Helper()
	if o.Suppressed == "" {
		core, err := w.Create(spool.CoreFile)
		must(t, err)
		data := corefiletest.Core(1<<16, 1)
		_, err = core.Write(data)
		must(t, errors.Join(err, core.Close()))
		o.Size = int64(len(data))
	}
	must(t, w.Finish(o))
}

// end ends a capture with the outcome, and returns the entry when the Handler has finished its
// work.
func (f *fixture) end(t *testing.T, w *spool.Writer, crash *ipc.Request, o spool.Outcome) *spool.Entry {
	t.Helper()
	finish(t, w, o)
	f.Ended(crash)
	return f.wait(t, crash.Entry)
}

// wait waits until the Handler has finished the work for the entry, and opens the entry.
func (f *fixture) wait(t *testing.T, entry string) *spool.Entry {
	t.Helper()
	if s := f.session(entry); s != nil {
		select {
		case <-s.ctx.Done():
		case <-time.After(patience):
			t.Fatal("the work does not end")
		}
	}
	if f.inProgress(entry) {
		t.Errorf("%s is finished, but the scans still ignore it", entry)
	}
	e, err := f.spool.Entry(entry)
	must(t, err)
	t.Cleanup(func() { e.Close() })
	return e
}

// newMeta returns the description of a crash of the pod now.
func newMeta() *spool.Meta {
	return &spool.Meta{
		Mode: "pipe", BootID: "b", HostPID: 42, PID: 1, StartTime: 7, CrashTime: time.Now().UnixNano(),
		Cgroup: "0::" + container + "\n", Verified: true, Signal: 11, Exe: "/app/server", Comm: "server",
	}
}

// entry creates a finished entry of a crash that is as old as age.
func (f *fixture) entry(t *testing.T, age time.Duration, o spool.Outcome) string {
	t.Helper()
	f.pid++
	m := newMeta()
	m.HostPID = f.pid
	m.CrashTime -= int64(age)
	return f.entryOf(t, m, o)
}

func (f *fixture) entryOf(t *testing.T, m *spool.Meta, o spool.Outcome) string {
	t.Helper()
	w, err := f.spool.Create(spool.NewName(m))
	must(t, err)
	must(t, w.WriteMeta(m))
	finish(t, w, o)
	return w.Name()
}

// identified returns the record of the only entry, as it is stored after the upload.
func (f *fixture) identified(t *testing.T) (*v1alpha1.CoreDump, error) {
	t.Helper()
	f.scanOnce(t)
	o, err := f.offered[0].Open()
	if err != nil {
		return nil, err
	}
	return o.Record, o.File.Close()
}

func (f *fixture) ready(t *testing.T) int {
	t.Helper()
	names, err := f.spool.Ready()
	must(t, err)
	return len(names)
}
