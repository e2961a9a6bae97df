// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

const (
	// workers is the number of small directories that gc handles at the same time. Each mostly
	// waits for the store.
	workers = 16
	// smallCrashes limits the records and dumps of a small directory. smallRecords and
	// smallHistories limit the bytes that gc may have to read for it.
	smallCrashes, smallRecords, smallHistories = 1000, 4 << 20, 1 << 20
)

// isSmall reports whether a directory is known to need little memory.
func (s *Sweep) isSmall(c *Crashes) bool {
	crashes := len(c.Records)
	if ns := s.existing[c.CrashKey]; ns != nil {
		crashes += len(ns.dumps)
	}
	var records, histories int64
	for i := range c.Records {
		records += int64(c.Records[i].bytes)
	}
	for _, obj := range c.History {
		histories += obj.Size
	}
	return !s.inv.lacksRecords && crashes <= smallCrashes && records <= smallRecords && histories <= smallHistories
}

// pool runs the work for several small directories at the same time, or for a single other one.
type pool struct {
	free    *semaphore.Weighted
	running errgroup.Group
	failed  atomic.Bool
	// late reports whether it is too late to begin further work.
	late func() bool
}

func newPool(late func() bool) *pool { return &pool{free: semaphore.NewWeighted(workers), late: late} }

// start blocks until the work for a directory can begin, and runs it in the background. It returns
// false instead if it is then too late, or if other work has failed. The caller must then call
// only wait.
func (p *pool) start(c *Crashes, work func() error) bool {
	needed := int64(workers)
	if c.small {
		needed = 1
	}
	_ = p.free.Acquire(context.Background(), needed) // the running work ends with its own context
	if p.failed.Load() || p.late() {
		return false
	}
	p.running.Go(func() error {
		defer p.free.Release(needed)
		err := work()
		if err != nil {
			p.failed.Store(true)
		}
		return err
	})
	return true
}

// wait blocks until all work has ended, and returns the first error.
func (p *pool) wait() error { return p.running.Wait() }
