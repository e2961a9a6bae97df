// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
)

// saveIdentity saves the identity in an entry, as the steps during a crash do.
func (f *fixture) saveIdentity(t *testing.T, entry string) {
	t.Helper()
	must(t, f.withEntry(entry, checkout().Save))
}

func TestUnidentifiedEntriesDoNotDelayANewDump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.identity.wait = make(chan struct{}) // kube-apiserver does not respond
		for range 20 {
			f.entry(t, time.Minute, spool.Outcome{})
		}
		name := f.entry(t, 0, spool.Outcome{Answered: true})
		f.saveIdentity(t, name)
		f.scanOnce(t)
		if len(f.reports) != 1 || f.offered[0].Path() != "spool/"+name {
			t.Errorf("%d reports, and %s was offered first; want one report, and %s", len(f.reports), f.offered[0].Path(), name)
		}
		if len(f.offered) != 21 {
			t.Errorf("offered %d dumps, want all 21 for the metrics of uploads", len(f.offered))
		}
	})
}

func TestScansDoNotWaitForTheIntervalWhileStepsAreMissing(t *testing.T) {
	for name, change := range map[string]func(*fakeLookup){
		"late status of the pod": func(l *fakeLookup) { l.errs = []error{identity.ErrUnavailable, identity.ErrUnavailable} },
		"more than one budget":   func(l *fakeLookup) { l.takes = 2 * scanBudget / 3 },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				change(f.identity)
				const entries = 3
				for range entries {
					f.entry(t, 0, spool.Outcome{})
				}
				ctx, cancel := context.WithTimeout(t.Context(), f.opts.Interval/2)
				defer cancel()
				must(t, f.Run(ctx))
				if len(f.reports) != entries {
					t.Errorf("%d reports before the interval is over, want %d", len(f.reports), entries)
				}
			})
		})
	}
}

// failingRecorder fails while err is set.
type failingRecorder struct {
	Recorder
	err error
}

func (r *failingRecorder) Add(ctx context.Context, e *spool.Entry, c *publish.Crash) error {
	if r.err != nil {
		return r.err
	}
	return r.Recorder.Add(ctx, e, c)
}

func TestUploadDoesNotWaitForTheRecord(t *testing.T) {
	for name, later := range map[string]func(*testing.T, *fixture, *upload.Opened){
		"next scan": func(t *testing.T, f *fixture, _ *upload.Opened) { f.scanOnce(t) },
		"removal":   func(t *testing.T, _ *fixture, o *upload.Opened) { must(t, o.File.Remove()) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			recorder := &failingRecorder{f, errors.New("the disk is full")}
			f.opts.Recorder = recorder
			f.entry(t, 0, spool.Outcome{Answered: true})
			f.scanOnce(t)
			o, err := f.offered[0].Open()
			must(t, err)
			defer o.File.Close()
			recorder.err = nil
			later(t, f, o)
			if len(f.recorded) != 1 || len(f.reports) != 1 {
				t.Errorf("%d records and %d reports, want one of each", len(f.recorded), len(f.reports))
			}
		})
	}
}

// Without the UID, gc does not notice when the namespace of the dump is deleted.
func TestWaitingDumpGetsALateClusterUID(t *testing.T) {
	f := newFixture(t)
	available := f.fakes.clusterUID
	f.fakes.clusterUID = func(context.Context) (string, error) { return "", identity.ErrUnavailable }
	f.entry(t, 0, spool.Outcome{Answered: true})
	for _, want := range []string{"", "cluster-1"} {
		d, err := f.identified(t)
		must(t, err)
		if d.Spec.ClusterUID != want {
			t.Errorf("cluster UID = %q, want %q", d.Spec.ClusterUID, want)
		}
		f.fakes.clusterUID = available
	}
}

func TestRecordDoesNotWaitForTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.gathered = func(ctx context.Context) { <-ctx.Done() }
		w, crash := f.begin(t)
		f.Decide(t.Context(), crash)
		f.Traced(t.Context(), crash)
		synctest.Wait()
		f.mu.Lock()
		if len(f.recorded) != 1 {
			t.Errorf("%d records while the context is gathered, want 1", len(f.recorded))
		}
		f.mu.Unlock()
		finish(t, w, spool.Outcome{Answered: true})
		f.Ended(crash)
		f.Wait(t.Context())
	})
}
