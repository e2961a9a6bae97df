// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"sync"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/stacktrace/logtrace"
	"example.io/coredump/pkg/storage"
)

// fakeLookup returns the configured results.
type fakeLookup struct {
	mu     sync.Mutex
	result identity.Container
	errs   []error // errors of the first requests
	err    error   // error of all later requests
	// wait delays responses until it is closed. It may be nil.
	wait     chan struct{}
	takes    time.Duration // of each request
	requests int
	id       cgroup.ID   // of the last request
	crashes  []time.Time // of all requests
	// labels are those that confirm finds for the namespace. While they are nil, it fails.
	labels map[string]string
}

func (l *fakeLookup) confirm(_ context.Context, c identity.Container, _ time.Time) (identity.Container, error) {
	if !c.Unconfirmed {
		return c, nil
	}
	if l.labels == nil {
		return c, identity.ErrUnavailable
	}
	c.Unconfirmed = false
	c.NamespaceLabels = l.labels
	return c, nil
}

func (l *fakeLookup) lookup(ctx context.Context, id cgroup.ID, at time.Time) (identity.Container, error) {
	if l.wait != nil {
		select {
		case <-l.wait:
		case <-ctx.Done():
			return identity.Container{}, errors.Join(identity.ErrUnavailable, ctx.Err())
		}
	}
	time.Sleep(l.takes)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests++
	l.id = id
	l.crashes = append(l.crashes, at)
	if len(l.errs) > 0 {
		err := l.errs[0]
		l.errs = l.errs[1:]
		if errors.Is(err, identity.ErrUnavailable) {
			return l.result, err // the fields that are already known
		}
		return identity.Container{}, err
	}
	if l.err != nil {
		return identity.Container{}, l.err
	}
	return l.result, nil
}

// crashStore is a crashrecord.Store in memory.
type crashStore struct {
	mu    sync.Mutex
	cores map[string][]v1alpha1.CoreState // by the directory of the crash
	last  *v1alpha1.PodCrash
}

func (s *crashStore) Put(_ context.Context, k storage.CrashKey, c *v1alpha1.PodCrash) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cores == nil {
		s.cores = map[string][]v1alpha1.CoreState{}
	}
	s.cores[k.Dir()] = append(s.cores[k.Dir()], c.Status.Core.State)
	s.last = c
	return nil
}

func (s *crashStore) PutWithLog(ctx context.Context, k storage.CrashKey, c *v1alpha1.PodCrash, _ []byte) error {
	c.Status.Log = v1alpha1.LogStored
	return s.Put(ctx, k, c)
}

func (s *crashStore) PutCore(ctx context.Context, k storage.CrashKey, c *v1alpha1.PodCrash) error {
	return s.Put(ctx, k, c)
}

// fakes implements Cluster, Logs, Kernel and Pool with functions that tests replace.
type fakes struct {
	clusterUID func(context.Context) (string, error)
	confirm    func(context.Context, identity.Container, time.Time) (identity.Container, error)
	fatalTrace func(context.Context, cgroup.ID, identity.Container, time.Time) (*logtrace.Trace, error)
	logEnd     func(cgroup.ID, identity.Container) ([]byte, error)
	offer      func(upload.Dump) bool
	stream     func(context.Context, upload.Dump) error
	lacksCores bool
	// unseenPod and extendLog can be nil.
	unseenPod func(context.Context, string, time.Time, func(identity.Container) bool) (identity.Container, bool)
	extendLog func(id cgroup.ID, c identity.Container, saved []byte, crash, end time.Time) []byte
}

func (f *fakes) ClusterUID(ctx context.Context) (string, error)         { return f.clusterUID(ctx) }
func (f *fakes) End(id cgroup.ID, c identity.Container) ([]byte, error) { return f.logEnd(id, c) }
func (f *fakes) Offer(d upload.Dump) bool                               { return f.offer(d) }
func (f *fakes) Stream(ctx context.Context, d upload.Dump) error        { return f.stream(ctx, d) }
func (f *fakes) LacksCores() bool                                       { return f.lacksCores }
func (*fakes) DecideTest(*ipc.Request) capture.Decision                 { return capture.Decision{} }

func (f *fakes) Confirm(ctx context.Context, c identity.Container, since time.Time) (identity.Container, error) {
	return f.confirm(ctx, c, since)
}

func (f *fakes) UnseenPod(
	ctx context.Context, logDir string, crash time.Time, excluded func(identity.Container) bool,
) (identity.Container, bool) {
	if f.unseenPod == nil {
		return identity.Container{}, false
	}
	return f.unseenPod(ctx, logDir, crash, excluded)
}

func (f *fakes) FatalTrace(
	ctx context.Context, id cgroup.ID, c identity.Container, end time.Time,
) (*logtrace.Trace, error) {
	return f.fatalTrace(ctx, id, c, end)
}

func (f *fakes) Extend(id cgroup.ID, c identity.Container, saved []byte, crash, end time.Time) []byte {
	if f.extendLog == nil {
		return saved
	}
	return f.extendLog(id, c, saved, crash, end)
}
