// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/util/budget"
)

const (
	// maxJobs is the number of jobs of a poller that run at the same time, without the slow ones.
	maxJobs = 16
	// slowJob is the time after which a job is slow. New watches then no longer wait for it.
	slowJob = 45 * time.Second
)

// Partitioned is a Source for which each namespace can be slow or fail on its own. A poller of all
// namespaces calls Records for each of them in the background, as a job.
type Partitioned interface {
	// Scopes yields a scope for each namespace that can have records.
	Scopes(ctx context.Context) iter.Seq2[storage.Scope, error]
}

// job lists the records of a namespace. It can take longer than a poll.
type job struct {
	version journal.Version  // of the view that it lists
	created time.Time        // according to Config.Now
	awaited chan struct{}    // closed when the job is done or slow
	done    chan struct{}    // closed when the following fields are set
	records []storage.Object // incomplete if err is set
	err     error
	retry   time.Time // earliest beginning of the next job
	stop    func()    // ends the job, and frees its memory
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// startJob starts a job. The caller must stop it.
func (p *poller[T]) startJob(source Source[T], scope storage.Scope, version journal.Version) *job {
	ctx, cancel := context.WithCancel(context.Background())
	memory := p.config.Memory.Begin(p.key.scope.Namespace)
	j := &job{version: version, created: p.config.Now(), awaited: make(chan struct{}), done: make(chan struct{}), stop: func() {
		cancel()
		memory.Release()
	}}
	go func() {
		p.jobSlots <- struct{}{}
		leave := sync.OnceFunc(func() {
			<-p.jobSlots
			close(j.awaited)
		})
		defer leave()
		defer time.AfterFunc(slowJob, leave).Stop()
		defer close(j.done)
		ctx, cancel := context.WithTimeout(ctx, pollTimeout)
		defer cancel()
		begin := time.Now()
		j.err = j.collect(source.Records(ctx, scope, ""), memory)
		if isTooLarge(j.err) || errors.Is(j.err, storage.ErrCorrupt) { // it will probably fail again
			j.retry = time.Now().Add(max(compareIntervals*p.config.Interval, pauseFactor*time.Since(begin)))
		}
	}()
	return j
}

func (j *job) collect(records iter.Seq2[storage.Object, error], memory *budget.Reservation) error {
	for obj, err := range records {
		if err == nil {
			err = memory.Grow(listmeta.ObjectSize)
		}
		if err != nil {
			return err
		}
		j.records = append(j.records, obj)
	}
	return nil
}

// await blocks until the jobs are done or slow, or until ctx ends.
func await(ctx context.Context, jobs []*job) {
	for _, j := range jobs {
		select {
		case <-j.awaited:
		case <-ctx.Done():
		}
	}
}
