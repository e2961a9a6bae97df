// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"errors"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/util/budget"
)

const (
	// pauseFactor is the pause that a poll requires, in multiples of its duration. Polls therefore
	// take at most a tenth of the time. Earlier pauses count for it, up to pauseCredit, so that
	// a single slow poll does not delay the next events.
	pauseFactor, pauseCredit = 10, 2 * time.Minute
	// maxBackoff is the maximum pause between failing polls, unless Config.Interval is longer.
	maxBackoff = time.Minute
	// jitter spreads the polls of several servers.
	jitter = 0.2
)

// errNamespaceChanged is returned if the namespace was deleted, even if it was created again, or if
// it has inherited data.
var errNamespaceChanged = errors.New("the namespace was deleted or restored")

// poller polls the bucket for all watches of the same scope and view.
type poller[T any] struct {
	config   Config[T]
	key      pollerKey
	memory   *budget.Reservation // of listing and recent
	jobSlots chan struct{}       // semaphore for maxJobs

	// users is the number of watches. expiry runs without watches. The mutex of the Hub protects
	// both.
	users  int
	expiry *time.Timer

	// polling is held during a poll and protects the following fields.
	polling     chan struct{}
	listing     listing   // written with polling and mu, read with either of them
	version     string    // resource version of the listing
	lastPoll    time.Time // beginning of the last successful poll, according to Config.Now
	lastBatch   time.Time
	recent      changes[T]
	indexed     journal.Version // of the last successful poll
	comparedAll time.Time       // end of the last one that compared all records
	jobs        map[string]*job // by namespace; see Partitioned
	waited      time.Duration   // for jobs, in the last poll
	// behind contains the namespaces for which the listing is not current. Those with an error are
	// skipped; the others only wait for a job.
	behind   map[string]error
	withheld map[string]bool // by namespace; see withhold

	mu               sync.Mutex
	polled           bool  // the first poll has succeeded
	namespaceChanged bool  // see errNamespaceChanged
	failed           error // see fail
	watchers         map[*watcher[T]]struct{}
	stop             context.CancelFunc // of the loop, while it runs
}

func newPoller[T any](c Config[T], key pollerKey) *poller[T] {
	return &poller[T]{
		config: c, key: key, polling: make(chan struct{}, 1),
		listing: listing{states: map[string]*recordState{}}, watchers: map[*watcher[T]]struct{}{},
		memory:   c.Memory.Lasting().Begin(key.scope.Namespace),
		jobSlots: make(chan struct{}, maxJobs), jobs: map[string]*job{}, withheld: map[string]bool{},
	}
}

// free frees the memory of a poller without users, after its last poll.
func (p *poller[T]) free() {
	p.polling <- struct{}{}
	defer func() { <-p.polling }()
	p.stopJobs(nil)
	p.memory.Release()
}

// endError returns the error for new watches if the poller has ended.
func (p *poller[T]) endError() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.namespaceChanged {
		return errExpired(errNamespaceChanged.Error())
	}
	return p.failed
}

// resumable reports whether watches can resume from the state of the poller.
func (p *poller[T]) resumable() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.polled && !p.namespaceChanged && p.failed == nil
}

// leave removes a watcher. The loop ends with the last one.
func (p *poller[T]) leave(w *watcher[T]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.watchers, w)
	if len(p.watchers) == 0 && p.stop != nil {
		p.stop()
		p.stop = nil
	}
}

// loop polls until ctx ends. If immediately is true, it does not wait before the first poll.
func (p *poller[T]) loop(ctx context.Context, immediately bool) {
	log := klog.FromContext(ctx).WithValues("namespace", p.key.scope.Namespace, "pod", p.key.scope.Pod)
	pause := p.config.Index.UntilCheck()
	retries := wait.Backoff{Duration: p.config.Interval, Factor: 2, Steps: 10, Cap: max(maxBackoff, p.config.Interval)}
	backoff := retries
	failed := 0
	owed := -pauseCredit // the pause that the polls so far require
	if immediately {
		pause = 0
	}
	for {
		select {
		case <-time.After(wait.Jitter(pause, jitter)):
		case <-ctx.Done():
			return
		}
		select {
		case p.polling <- struct{}{}:
		case <-ctx.Done():
			return
		}
		begin := time.Now()
		err := p.poll(ctx)
		worked := time.Since(begin) - p.waited
		if errors.Is(err, budget.ErrBusy) && failed >= maxBusy {
			p.fail(err)
		}
		<-p.polling
		switch {
		case ctx.Err() != nil || p.endError() != nil:
			return
		case err != nil:
			if failed++; failed == 1 {
				log.Error(err, "Failed to look for new dumps in the object store; clients that watch receive them later")
			}
			pause = backoff.Step()
		default:
			if failed > 0 {
				log.Info("Object store responds again; clients that watch receive new dumps", "failures", failed)
			}
			failed = 0
			backoff = retries
			owed = max(owed-pause, -pauseCredit) + pauseFactor*worked
			pause = max(p.config.Index.UntilCheck(), owed)
		}
	}
}
