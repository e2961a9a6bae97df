// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"fmt"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/duration"
)

// Explanation describes the memory of a crash, a snapshot or a group. Show its parts in the order
// of the fields. Each can be empty. The texts are not escaped.
type Explanation struct {
	// Curve and Limit are for the chart. Limit is that of the container in bytes, or 0.
	Curve     Curve
	Limit     int64
	Sentences []string
	Holders   []Holder
	// Next says what to do.
	Next string
}

func (e *Explanation) add(format string, args ...any) {
	e.Sentences = append(e.Sentences, fmt.Sprintf(format, args...))
}

// Lines returns all texts, for output without a chart. e can be nil.
func (e *Explanation) Lines() (lines []string) {
	if e == nil {
		return nil
	}
	lines = append(lines, e.Sentences...)
	for _, h := range e.Holders {
		lines = append(lines, MiB(h.Bytes)+" in "+h.Text)
	}
	if e.Next != "" {
		lines = append(lines, e.Next)
	}
	return lines
}

// Explain describes the memory of a record. It returns nil unless memory matters: for an OOM kill,
// a full heap, an end near the limit, and a snapshot of Go or Python.
func Explain(c *v1alpha1.PodCrash) *Explanation {
	if k := newKill(c); k != nil {
		return k.explain()
	}
	s := c.Status.Summary
	if s != nil && s.Heap != nil {
		return explainSnapshot(newHeap(s.Heap))
	}
	exit := c.Spec.Process.Exit
	if s == nil || Of(exit) == nil {
		return nil
	}
	e := measured(Of(exit), exit.MemoryLimit, "its end")
	switch {
	case s.ErrorKind == v1alpha1.ErrorHeapFull || strings.Contains(s.Code, "OutOfMemory"):
		e.Next = "Raise the limit of the runtime that the error names. If that only delays the error, look for a leak."
	case e.Limit > 0 && Used(e.Curve.Last()) >= e.Limit/10*9:
		e.add("That is near the limit, where a program can become too slow for its probes.")
		e.Next = "If the program was too slow, " + raise(e.Limit) + "."
	default:
		return nil
	}
	return e
}

func explainSnapshot(h heap) *Explanation {
	e := &Explanation{}
	if e.describeHeap(h, "after the stacks"); len(e.Sentences) == 0 {
		return nil
	}
	if len(e.Holders) > 0 {
		e.Next = "To find a leak, take another snapshot later, and compare the sizes."
	}
	return e
}

// measured returns an explanation with the last sample, if there is one.
func measured(curve Curve, limit int64, end string) *Explanation {
	e := &Explanation{Curve: curve, Limit: limit}
	if curve != nil {
		last := curve.Last()
		e.add("The container used %s, %s before %s: %s of heap and stacks, and %s of %s.",
			share(Used(last), limit), Ago(last), end, MiB(last.Anonymous), MiB(last.Shared), Shared)
	}
	return e
}

func (k *kill) explain() *Explanation {
	e := measured(k.curve, k.limit, "the kill")
	switch {
	case k.short():
		e.add("The container was %s of its start.", killedWithin(k.ran))
	case k.shape == steady:
		k.describeGrowth(e)
	case k.shape == spike && Used(k.last) >= k.top/4*3:
		e.add("The memory rose from %s within the last %s, which suggests a spike.", MiB(Used(k.from)), Ago(k.from))
	case k.shape == spike:
		e.add("That is far below the limit, which suggests a spike. Or the pod or the node ran out of memory.")
	case k.shape == level && k.limit > 0:
		e.add("The memory was already near the limit %s before.", Ago(k.from))
	}
	switch h := k.heap; {
	case k.limit == 0:
		e.add("The container has no limit, so the pod or the node ran out of memory.")
	case k.cause() == largeHeap:
		e.add("The heap of %s may grow to %s, and with the rest of the memory that does not fit into %s.",
			h.collector.name, MiB(h.Limit), MiB(k.limit))
	case k.cause() == smallHeap:
		e.add("The heap of %s may grow to only %s, so much of the memory is outside of it.",
			h.collector.name, MiB(h.Limit))
	case h.language == stacktrace.Go && h.Limit > 0:
		e.add("The program was started with a GOMEMLIMIT of %s.", MiB(h.Limit))
	}
	e.describeHeap(k.heap, duration.Words(k.heap.age()+time.Second-1)+" before the kill")
	e.Next = k.next()
	return e
}

// describeGrowth describes steady growth. A program that loads more than fits has the same curve as
// a leak, and so has a runtime that collects its garbage too late.
func (k *kill) describeGrowth(e *Explanation) {
	growth := fmt.Sprintf("from %s in the last %s", MiB(Used(k.from)), Ago(k.from))
	span := Age(k.curve[0]) - k.stall
	sawStart := !k.worker && k.ran-Age(k.curve[0]) <= max(span/5, minSpan)
	grewEarly := Age(k.from)-k.stall >= span/5*3 && k.curve.until(Age(k.from)).Peak() <= Used(k.from)+k.top/10
	if sawStart && grewEarly {
		growth = "from the start until the kill"
	}
	garbage := k.heap.collector.name != "" && k.cause() <= largeHeap
	if garbage {
		e.add("The memory grew steadily %s. In %s, garbage alone can cause that.", growth, k.heap.collector.name)
	} else {
		e.add("The memory grew steadily %s: a leak, or the limit is too low.", growth)
	}
	if k.heap.language == "" && k.cause() == onlyCurve {
		e.add("If the program has a garbage collector, garbage alone can also cause that.")
	}
	if k.limit > 0 && k.stall > max(maxGap, span/10) {
		e.add("It was at the limit for the last %s, where a program can be very slow.", duration.Words(k.stall))
	}
}
