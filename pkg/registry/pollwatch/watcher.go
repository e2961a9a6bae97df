// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"errors"
	"iter"
	"strconv"
	"sync"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/budget"
)

const (
	// maxQueue is the maximum number of batches that wait for a client. The queue needs little
	// memory, because all watches share the batches.
	maxQueue = 64
	// maxReady is the maximum number of events that wait for the connection.
	maxReady = 16
)

// watcher is the watch of one client. It implements watch.Interface.
type watcher[T any] struct {
	req     Request[T]
	options options
	// version is the resource version of the poll before the first batch of the queue.
	version string
	// initial yields the objects of that poll. missed contains the changes between the beginning of
	// the watch and that poll.
	initial iter.Seq2[*T, error]
	missed  []*Batch[T]
	// leave removes the watcher from its poller.
	leave func()

	memory *budget.Reservation
	// backlog is the size of the records in the queue, until they are sent.
	backlog atomic.Int64

	queue  chan *Batch[T]
	result chan watch.Event

	once  sync.Once
	ended chan struct{} // closed by end
	err   error         // for the client; set before ended is closed
}

func newWatcher[T any](req Request[T], from options, memory *budget.Reservation) *watcher[T] {
	return &watcher[T]{
		req: req, options: from, memory: memory,
		queue: make(chan *Batch[T], maxQueue), result: make(chan watch.Event, maxReady), ended: make(chan struct{}),
	}
}

// ResultChan implements watch.Interface.
func (w *watcher[T]) ResultChan() <-chan watch.Event { return w.result }

// Stop implements watch.Interface. It does not wait.
func (w *watcher[T]) Stop() { w.end(nil) }

// end ends the watch. If err is not nil, the client receives it.
func (w *watcher[T]) end(err error) {
	w.once.Do(func() {
		w.err = err
		close(w.ended)
	})
}

// endError returns the error for the client after the watch has ended.
func (w *watcher[T]) endError() error {
	select {
	case <-w.ended:
		return w.err
	default:
		return nil // the request has ended
	}
}

// enqueue adds a batch to the queue. It ends the watch and returns false if the queue is full, or
// larger than the recent changes, for which the poller reserves the memory.
// The caller must hold polling.
func (w *watcher[T]) enqueue(b *Batch[T]) bool {
	if w.backlog.Add(b.bytes()) <= b.poller.recent.bytes {
		select {
		case w.queue <- b:
			return true
		default:
		}
	}
	w.end(nil) // the client resumes from the last resource version that it has received
	return false
}

// run sends events until the watch ends.
func (w *watcher[T]) run(ctx context.Context) {
	defer close(w.result)
	defer w.leave()
	err := w.send(ctx)
	if err == nil {
		return
	}
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		ended.WithLabelValues(endFailed).Inc()
		errors.As(w.req.Status(err), &status)
	}
	if status == nil {
		klog.FromContext(ctx).Error(err, "Watch ended because of an unexpected error; the client must start a new one")
		return
	}
	s := status.Status()
	select {
	case w.result <- watch.Event{Type: watch.Error, Object: &s}:
	case <-ctx.Done():
	default: // the client does not read
	}
}

// send sends events until the watch ends. It returns the error for the client.
func (w *watcher[T]) send(ctx context.Context) error {
	if w.options.initial {
		if more, err := w.sendInitial(ctx); !more {
			return err
		}
	}
	for _, b := range w.missed {
		if more, err := w.sendBatch(ctx, b); !more {
			return err
		}
	}
	w.initial = nil
	w.missed = nil
	_ = w.memory.Resize(watcherMemory) // it shrinks
	for {
		select {
		case b := <-w.queue:
			if more, err := w.sendBatch(ctx, b); !more {
				return err
			}
			w.backlog.Add(-b.bytes())
		case <-w.ended:
			return w.endError()
		case <-ctx.Done():
			return nil
		}
	}
}

// sendInitial sends the existing objects. The last one has the resource version of the poll,
// because clients without bookmarks resume from their last event. more is false if the watch has
// ended.
func (w *watcher[T]) sendInitial(ctx context.Context) (more bool, err error) {
	var last runtime.Object
	for obj, err := range w.req.Initial(w.initial) {
		if err != nil {
			return false, err
		}
		if last != nil && !w.emitAt(ctx, incompleteVersion(last), watch.Event{Type: watch.Added, Object: last}) {
			return false, w.endError()
		}
		last = obj
	}
	if last != nil && !w.emitAt(ctx, w.version, watch.Event{Type: watch.Added, Object: last}) {
		return false, w.endError()
	}
	end := map[string]string{metav1.InitialEventsAnnotationKey: "true"}
	if w.options.markInitialEnd && !w.bookmark(ctx, w.version, end) {
		return false, w.endError()
	}
	return true, nil
}

// incompleteVersion returns the resource version for an initial event before the last one. A client
// that resumes from it gets 410 Expired. From the object's own version, it would miss the remaining
// objects. The result is the same in each watch, because clients compare versions to find changes.
func incompleteVersion(obj runtime.Object) string {
	version, _ := strconv.ParseInt(obj.(metav1.Object).GetResourceVersion(), 10, 64) // this server has set it
	return strconv.FormatInt(version+storage.IncompleteVersionOffset, 10)
}

// sendBatch sends the events of the batch. more is false if the watch has ended.
func (w *watcher[T]) sendBatch(ctx context.Context, b *Batch[T]) (more bool, err error) {
	if n := int64(len(b.Changes)); n > 0 {
		if err := w.memory.Wait(ctx, n*eventMemory); err != nil {
			return false, err
		}
		defer func() { _ = w.memory.Grow(-n * eventMemory) }()
		events, err := w.req.Events(ctx, b)
		if err != nil {
			return false, err
		}
		for i, e := range events {
			version := b.partialVersion
			if i == len(events)-1 {
				version = b.version
			}
			if !w.emitAt(ctx, version, e) {
				return false, w.endError()
			}
		}
	}
	if !w.options.bookmarks || w.bookmark(ctx, b.version, nil) {
		return true, nil
	}
	return false, w.endError()
}

func (w *watcher[T]) bookmark(ctx context.Context, version string, annotations map[string]string) bool {
	obj := w.req.New()
	m, err := meta.Accessor(obj)
	if err != nil {
		return false
	}
	m.SetResourceVersion(version)
	m.SetAnnotations(annotations)
	return w.emit(ctx, watch.Event{Type: watch.Bookmark, Object: obj})
}

// emitAt is like emit, but first sets the resource version from which the client can resume.
func (w *watcher[T]) emitAt(ctx context.Context, version string, e watch.Event) bool {
	if m, err := meta.Accessor(e.Object); err == nil {
		m.SetResourceVersion(version)
	}
	return w.emit(ctx, e)
}

// emit sends an event. It returns false if the watch has ended.
func (w *watcher[T]) emit(ctx context.Context, e watch.Event) bool {
	select {
	case w.result <- e:
		return true
	case <-w.ended:
		return false
	case <-ctx.Done():
		return false
	}
}
