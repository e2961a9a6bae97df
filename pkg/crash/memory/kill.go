// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"cmp"
	"fmt"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace"
)

// maxProfileAge is the age up to which a heap profile can explain a kill.
const maxProfileAge = 10 * time.Minute

// cause is the best explanation of a kill. A higher value has better evidence.
type cause int

const (
	unknown   cause = iota
	onlyCurve       // the samples have a shape, which can be unclear
	atStart         // the run was too short for a shape
	largeHeap       // the heap of Java or Node.js may use most of the limit
	smallHeap       // that heap may use less than half of it, so the memory is elsewhere
	inHolder        // a function or a variable holds much of the memory
	inShared        // tmpfs or shared memory does
)

// kill contains the evidence in the record of an OOM kill.
type kill struct {
	record *v1alpha1.PodCrash
	// limit is that of the container, or 0. top is the memory at the kill, as far as it is known.
	limit, top int64
	// ran is the duration of the run, or 0 if it is unknown.
	ran time.Duration
	// worker is true if the container has survived the kill of one of its processes.
	worker bool
	// curve is nil without samples. The remaining fields are then empty.
	curve      Curve
	shape      shape
	from, last v1alpha1.MemorySample
	stall      time.Duration
	heap       heap
}

// newKill returns nil unless the kernel has killed the container for lack of memory.
func newKill(c *v1alpha1.PodCrash) *kill {
	e := c.Spec.Process.Exit
	if e == nil || c.Status.Summary == nil || c.Status.Summary.Code != crash.OutOfMemory {
		return nil
	}
	k := &kill{record: c, limit: e.MemoryLimit, curve: Of(e), ran: time.Duration(e.RunMilliseconds) * time.Millisecond}
	if k.ran == 0 && !e.StartTime.IsZero() {
		k.ran = max(c.Spec.Process.Time.Sub(e.StartTime.Time)+time.Second, 0) // both are rounded down
	}
	if k.worker = e.Ending == v1alpha1.EndingWorkerKilled; k.worker {
		k.ran = 0
	}
	if k.curve != nil {
		k.last = k.curve.Last()
		k.top = max(k.limit, Used(k.last))
		k.shape, k.from = k.curve.shape(k.top)
		k.stall = k.curve.stall(k.top)
		k.heap = newHeap(cmp.Or(e.Memory.Heap, e.Memory.OtherHeap))
	}
	return k
}

func (k *kill) cause() cause {
	hardLimit := k.heap.Limit > 0 && k.heap.language != stacktrace.Go && k.limit > 0
	switch {
	case k.last.Shared > k.last.Anonymous && k.last.Shared >= k.top/3:
		return inShared
	case k.heap.explains(k.top) && k.heap.age() <= maxProfileAge+k.stall:
		return inHolder
	case hardLimit && k.heap.Limit < k.limit/2:
		return smallHeap
	case hardLimit:
		return largeHeap
	case k.short():
		return atStart
	case k.curve != nil:
		return onlyCurve
	}
	return unknown
}

// short reports whether the container has a limit, and was killed just after its start.
func (k *kill) short() bool { return k.limit > 0 && k.ran > 0 && k.ran < minSpan }

// details returns a few words for tables, such as "431 of 512 MiB in cache.Put", or "".
func (k *kill) details() string {
	sample := k.last
	switch cause := k.cause(); {
	case cause == unknown:
		return ""
	case cause == inShared:
		return share(k.last.Shared, k.limit) + " in " + Shared
	case cause == inHolder:
		return k.heap.largest(k.limit)
	case cause == largeHeap:
		return fmt.Sprintf("a heap of up to %s and the rest do not fit into %s", MiB(k.heap.Limit), MiB(k.limit))
	case cause == atStart:
		return killedWithin(k.ran) + ", with a limit of " + quantity(k.limit)
	case k.shape == steady:
		return share(Used(k.last), k.limit) + " after steady growth"
	case k.shape == spike:
		sample = k.from
	}
	return fmt.Sprintf("%s, %s before the kill", share(Used(sample), k.limit), Ago(sample))
}

// Set adds the memory to the record of an exit, after crash.SetExit. usage is nil without samples,
// and its field Heap can have any language. If the container ran out of memory, Set also adds the
// details to the text of the summary.
func Set(c *v1alpha1.PodCrash, usage *v1alpha1.MemoryUsage) {
	if usage != nil {
		stored := &v1alpha1.MemoryUsage{Samples: usage.Samples}
		switch {
		case newKill(c) == nil:
		case newHeap(usage.Heap).language == stacktrace.Go:
			stored.Heap = usage.Heap
		default: // the plugin of release 5eb836a2 takes each Heap for that of Go
			stored.OtherHeap = usage.Heap
		}
		c.Spec.Process.Exit.Memory = stored
	}
	if k := newKill(c); k != nil {
		crash.SetDetails(c.Status.Summary, k.details())
	}
}
