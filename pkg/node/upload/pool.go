// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

const (
	// maxQueue is the maximum number of dumps in the pool. Sources offer the others again later.
	maxQueue = 10_000
	// stallTimeout is the time without progress after which an attempt is canceled. After
	// livenessTimeout, its worker counts as stuck.
	stallTimeout, livenessTimeout = 10 * time.Minute, 20 * time.Minute
	// monitorInterval is the interval between checks of the running attempts.
	monitorInterval = 5 * time.Second
)

// Options configure a Pool.
type Options struct {
	// Workers is the number of simultaneous uploads.
	Workers int
	// Codec is the compression for uncompressed cores. CompressionWorkers is the number of
	// goroutines that compress a core.
	Codec              storage.Codec
	CompressionWorkers int
	// MaxSize is the maximum uncompressed size of a core in bytes.
	MaxSize int64
	// MaxBackoff is the maximum pause before a retry.
	MaxBackoff time.Duration
	// Grace is the maximum duration of uploads after the context of Run has ended.
	Grace time.Duration
}

// Pool uploads dumps. It is safe for concurrent use.
type Pool struct {
	dumps *storage.Dumps
	opts  Options
	queue workqueue.TypedDelayingInterface[*task]

	// running is the context of Run, and workers are its workers.
	running context.Context
	workers sync.WaitGroup

	// contextSlot is a semaphore for reading and compressing a context, which can need 20 MiB of
	// memory.
	contextSlot chan struct{}

	mu        sync.Mutex
	waiting   map[string]*task // by ID; includes running uploads
	streams   map[*task]bool   // of Stream
	counts    map[string]int   // of waiting, by namespace
	accessErr error            // see AccessError
}

// New returns a pool that uploads to dumps.
func New(dumps *storage.Dumps, opts Options) *Pool {
	queueLength.Set(0) // the dumps of an earlier pool can be gone with their directory
	due := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[*task]{Queue: newTurns()})
	return &Pool{
		dumps: dumps, opts: opts,
		queue:       workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[*task]{Queue: due}),
		contextSlot: make(chan struct{}, 1),
		waiting:     map[string]*task{},
		streams:     map[*task]bool{},
		counts:      map[string]int{},
	}
}

// Offer adds a dump to the pool. It returns false if the pool is shutting down, or if the namespace
// already has as many dumps as the pool has free places. If the pool has a dump with this ID, it
// keeps that one. Offer never blocks.
func (p *Pool) Offer(d Dump) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting[d.ID()] != nil {
		return true
	}
	t := &task{pool: p, dump: d, namespace: d.Namespace(), since: time.Now()}
	if p.counts[t.namespace] >= maxQueue-len(p.waiting) || p.queue.ShuttingDown() {
		return false
	}
	p.waiting[d.ID()] = t
	p.counts[t.namespace]++
	queueLength.Set(float64(len(p.waiting)))
	var delay time.Duration
	if delayed, ok := d.(Delayed); ok {
		delay = time.Until(delayed.Due())
	}
	p.queue.AddAfter(t, delay)
	return true
}

// Stream makes a single attempt to upload a dump at once, in addition to the workers. Only ctx and
// a stalled store end the attempt. It needs the memory of a worker, so the caller limits the
// concurrent calls.
func (p *Pool) Stream(ctx context.Context, d Dump) error {
	t := &task{pool: p, dump: d}
	p.mu.Lock()
	p.streams[t] = true
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.streams, t)
	}()
	return t.run(ctx)
}

// Run uploads dumps until ctx ends. It then uploads the waiting dumps for at most the grace period,
// because the node and its disk may be about to be deleted. Remaining dumps stay on the node. Run
// can be called only once.
func (p *Pool) Run(ctx context.Context) error {
	uploads, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	p.running = ctx
	for range p.opts.Workers {
		p.workers.Go(func() { p.work(uploads) })
	}
	monitorCtx, stopMonitor := context.WithCancel(uploads)
	var monitor sync.WaitGroup
	monitor.Go(func() { wait.UntilWithContext(monitorCtx, p.monitor, monitorInterval) })

	<-ctx.Done()
	if n := p.drain(); n > 0 {
		klog.FromContext(ctx).Info("Finishing uploads before the shutdown", "dumps", n, "grace", p.opts.Grace)
	}
	timer := time.AfterFunc(p.opts.Grace, func() { cancel(errors.New("the time for uploads at shutdown is over (--shutdown-grace)")) })
	defer timer.Stop()
	p.workers.Wait()
	stopMonitor()
	monitor.Wait()
	return nil
}

// drain makes all waiting dumps due, including those that wait for a retry, and shuts down the
// queue. It returns their number.
func (p *Pool) drain() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.waiting {
		p.queue.Add(t)
	}
	p.queue.ShutDown()
	return len(p.waiting)
}

// work uploads dumps one after the other until the queue is shut down and empty, or another worker
// has replaced it.
func (p *Pool) work(uploads context.Context) {
	replaced := false
	replace := sync.OnceFunc(func() {
		replaced = true
		p.workers.Go(func() { p.work(uploads) })
	})
	for !replaced {
		t, shutdown := p.queue.Get()
		if shutdown {
			return
		}
		if uploads.Err() == nil {
			t.replaceWorker = replace
			p.upload(uploads, t)
		}
		p.queue.Done(t)
	}
}

// forget removes a dump from the pool, and then releases it.
func (p *Pool) forget(t *task) {
	defer t.dump.Release()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, t.dump.ID())
	if p.counts[t.namespace]--; p.counts[t.namespace] == 0 {
		delete(p.counts, t.namespace)
	}
	queueLength.Set(float64(len(p.waiting)))
}

// monitor cancels stalled attempts and updates metrics.
func (p *Pool) monitor(context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var oldest time.Duration
	for _, t := range p.waiting {
		oldest = max(oldest, time.Since(t.since))
		t.cancelIfStalled()
	}
	for t := range p.streams {
		t.cancelIfStalled()
	}
	oldestWaiting.Set(oldest.Seconds())
}

// Alive returns an error if a worker is stuck. It does not depend on the state of the store.
func (p *Pool) Alive() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.waiting {
		if idle := t.idle(); idle > livenessTimeout {
			return fmt.Errorf("upload of %q is stuck: no progress for %v", t.dump.Path(), idle.Round(time.Second))
		}
	}
	return nil
}
