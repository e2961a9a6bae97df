// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/corequeue"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/publish/crashrecord"
	"example.io/coredump/pkg/node/publish/modules"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/required"
)

const (
	podUID    = "8f0e2a3c-0d5c-4b3a-9f0e-2a3c0d5c4b3a"
	container = "/kubepods/burstable/pod" + podUID + "/0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	patience  = 2 * time.Minute
)

var must = required.NoError

type fixture struct {
	*Handler
	recorder *crashrecord.Recorder
	spool    *spool.Spool
	admitter *admission.Admitter
	fakes    *fakes
	identity *fakeLookup
	tracer   *fakeTracer
	store    *crashStore
	// truncated is the reason for which the next dumps are truncated, or "".
	truncated spool.Reason
	gathered  func(ctx context.Context)
	pid       int64 // of the last entry
	lostCores atomic.Int32

	mu       sync.Mutex
	stored   []storage.Module
	recorded []string
	reports  []*publish.Crash
	offered  []upload.Dump
	invalid  []admission.InvalidSetting
	lost     int
	// unrecorded contains the reasons of the ends without a record.
	unrecorded []podexit.Why
}

func checkout() identity.Container {
	return identity.Container{Namespace: "shop", NamespaceUID: "u", Pod: "checkout", PodUID: podUID, Container: "app",
		Verified: true, NodeName: "n1"}
}

// testOptions is what a test can change before its Handler is created.
type testOptions struct {
	Options
	*fakes
}

// newFixture returns a Handler for a node with the pod checkout.
func newFixture(t *testing.T, changes ...func(*testOptions)) *fixture {
	t.Helper()
	s, err := spool.Open(filepath.Join(required.MemoryDir(t), "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	f := &fixture{spool: s, identity: &fakeLookup{result: checkout()}, tracer: &fakeTracer{}, store: &crashStore{}}
	f.restart(t, changes...)
	return f
}

// restart replaces the Handler by a new one, as a restart of the program does.
func (f *fixture) restart(t *testing.T, changes ...func(*testOptions)) {
	t.Helper()
	var err error
	f.recorder, err = crashrecord.New(f.spool, f.store, crashrecord.Options{})
	must(t, err)
	f.admitter = admission.New(admission.Config{Capture: true, OptedOutAction: capture.Drop, MaxSize: 1 << 30,
		MaxPerHour: 10, MaxPerLocation: 2, MaxConcurrent: 4})
	started := time.Now().Add(-2 * identity.IdentifyTimeout)
	f.fakes = &fakes{
		confirm:    f.identity.confirm,
		clusterUID: func(context.Context) (string, error) { return "cluster-1", nil },
		offer:      func(d upload.Dump) bool { f.offered = append(f.offered, d); return true },
	}
	o := testOptions{fakes: f.fakes,
		Spool: f.spool, Node: identity.Node{NodeName: "n1", ClusterName: "c"}, Resolver: identity.NewResolver(f.identity.lookup, started),
		Admitter: f.admitter, Reporter: f, Recorder: f, Trace: f.tracer.Trace, Interval: time.Minute,
		Cluster: f.fakes, Logs: f.fakes, Kernel: f.fakes, Pool: f.fakes, CutSize: 64 << 20,
		Copier: podcopy.New(podcopy.Limits{MaxSize: 1 << 30, FreePercent: 0, Preparing: 2, Writing: 2}),
		Gather: func(ctx context.Context, _ cgroup.ID, w identity.Container) ([]contextarchive.File, error) {
			if f.gathered != nil {
				f.gathered(ctx)
			}
			return []contextarchive.File{{Name: "pod.json", Data: []byte(w.Pod)}}, errors.New("no log")
		},
		StoreModules: func(files []modules.File) {
			for _, m := range files {
				f.stored = append(f.stored, m.Module)
				m.File.Close()
			}
		},
	}
	for _, change := range changes {
		change(&o)
	}
	o.Queue = corequeue.New(corequeue.Options{
		Pool: o.Pool, Recorder: f, Reporter: f, Exits: o.Exits, LacksCores: o.Kernel.LacksCores,
	})
	f.Handler = New(o.Options)
}

// optOut makes all pods opt out.
func optOut(o *testOptions) { o.Admitter = admission.New(admission.Config{}) }

// Decided implements Reporter.
func (*fixture) Decided(context.Context, string, identity.Container, *admission.Decision, time.Duration) {
}

// CaptureEnded implements Reporter.
func (f *fixture) CaptureEnded(_ context.Context, c *publish.Crash, _ admission.Counts) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reports = append(f.reports, c)
}

// InvalidSettings implements Reporter.
func (f *fixture) InvalidSettings(_ context.Context, _ identity.Container, settings []admission.InvalidSetting) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.invalid = append(f.invalid, settings...)
}

// CoreLost implements Reporter.
func (f *fixture) CoreLost(context.Context, *publish.Crash) { f.lostCores.Add(1) }

// CaptureFailed implements Reporter.
func (f *fixture) CaptureFailed(context.Context, string, error) { f.lost++ }

// Exited implements Reporter.
func (f *fixture) Exited(ctx context.Context, c *publish.Crash) {
	f.CaptureEnded(ctx, c, admission.Counts{})
}

// Unrecorded implements Reporter.
func (f *fixture) Unrecorded(why podexit.Why) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unrecorded = append(f.unrecorded, why)
}

// Add implements Recorder.
func (f *fixture) Add(ctx context.Context, e *spool.Entry, c *publish.Crash) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.recorded = append(f.recorded, c.Entry)
	return f.recorder.Add(ctx, e, c)
}

// FileFound implements Reporter.
func (f *fixture) FileFound(c *publish.Crash) {
	f.CaptureEnded(context.Background(), c, admission.Counts{})
}

// AddFile implements Recorder.
func (f *fixture) AddFile(c *publish.Crash) error { return f.recorder.AddFile(c) }

// LogOf implements Recorder.
func (f *fixture) LogOf(c *publish.Crash) []byte { return f.recorder.LogOf(c) }

// CoreStored implements Recorder.
func (f *fixture) CoreStored(c *publish.Crash) error { return f.recorder.CoreStored(c) }

func (f *fixture) inProgress(entry string) bool { return f.session(entry) != nil }

func (f *fixture) scanOnce(t *testing.T) {
	t.Helper()
	f.offered = nil
	must(t, f.scan(t.Context()))
}

// runAt runs the steps of a moment, with a new attempt to identify the pod.
func (f *fixture) runAt(ctx context.Context, at moment, entry string) error {
	j := &job{attempt: f.opts.Resolver.Resolve}
	if at == scanned {
		j.dump = f.dump(entry)
	}
	return f.runSteps(ctx, at, entry, j)
}
