// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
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
	// LimitedHeap is the language for which Next advises a hard limit of the heap, or "".
	LimitedHeap stacktrace.Language
	// FullJavaHeap is true if the heap of Java has reached its own limit. A chart with the limit of
	// the container would suggest that memory was free.
	FullJavaHeap bool
	// Killed is true if an OOM kill follows Curve.
	Killed bool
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
		e := k.explain()
		e.Killed = true
		return e
	}
	s := c.Status.Summary
	if s != nil && s.Heap != nil {
		return explainSnapshot(newHeap(s.Heap))
	}
	if e := explainFullHeap(c); e != nil {
		return e
	}
	exit := c.Spec.Process.Exit
	if s == nil || Of(exit) == nil || exit.MemoryLimit == 0 || Used(Of(exit).Last()) < exit.MemoryLimit/10*9 {
		return nil
	}
	e := measured(Of(exit), exit.MemoryLimit, "its exit")
	e.add("That is near the limit, where a program can become too slow for its probes.")
	e.Next = "If the program was too slow, " + raise(e.Limit) + "."
	return e
}

// ExplainUnknownLimit is like Explain, for an exit from the status of a pod that has changed.
func ExplainUnknownLimit(c *v1alpha1.PodCrash) *Explanation {
	k := newKill(c)
	if k == nil {
		return Explain(c)
	}
	e := &Explanation{Next: "Raise the limit, unless you already have. " + afterRaising}
	if k.ran > 0 {
		e.add("The container was %s of its start.", killedWithin(k.ran))
	}
	e.add("The pod was modified, so its memory limit may have changed since the kill.")
	return e
}

// explainFullHeap returns nil unless the runtime has ended the program for lack of memory.
func explainFullHeap(c *v1alpha1.PodCrash) (e *Explanation) {
	p := &c.Spec.Process
	s := c.Status.Summary
	switch {
	case s == nil:
		return nil
	case Of(p.Exit) != nil && strings.Contains(s.Code, "OutOfMemory"):
		e = measured(Of(p.Exit), p.Exit.MemoryLimit, "its exit")
		e.Next = "If the error names a limit of the runtime, raise it."
	case crash.KindOf(p.SignalName, s) == v1alpha1.ErrorHeapFull:
		e = &Explanation{}
		if m := p.Memory; m != nil && len(m.Samples) > 0 {
			e = measured(m.Samples, m.Limit, "the crash")
		}
		e.Next = "Raise the heap limit of the runtime, and the limit of the container by as much."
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
		parts := MiB(last.Anonymous) + " of heap and stacks"
		if last.Shared >= 1<<20 {
			parts += ", and " + MiB(last.Shared) + " of " + Shared
		}
		e.add("The container used %s, %s before %s: %s.", share(Used(last), limit), Ago(last), end, parts)
	}
	return e
}

func (k *kill) explain() *Explanation {
	e := measured(k.curve, k.limit, "the kill")
	if !k.explains(Used(k.last)) {
		e.Sentences = nil
	}
	if !k.explains(k.curve.Peak()) {
		e.Curve = nil
	}
	if k.leftover > k.limit/10 {
		e.add("Ended runs have left %s in %s, which counts toward the limit of the pod.", MiB(k.leftover), Shared)
	}
	if k.pod != nil {
		k.describePod(e)
	}
	e.Next, e.LimitedHeap = k.next()
	if slices.Contains([]cause{inOtherContainer, inShared}, k.cause()) && k.limit > 0 { // its own processes do not matter
		return e
	}
	switch {
	case k.short():
		e.add("The container was %s of its start.", killedWithin(k.ran))
	case k.shape == steady:
		k.describeGrowth(e)
	case k.sawSpike():
		e.add("The memory %s, which suggests a spike.", k.rise())
	case k.shape == spike:
		e.add("The last sample is far below the limit, which suggests a spike. Or the pod or the node ran out of memory.")
	case k.shape == level && k.limit > 0:
		e.add("The memory was already near the limit %s before.", Ago(k.from))
	}
	when := duration.Words(k.heap.age()+time.Second-1) + " before the kill"
	k.describeProcesses(e, when)
	k.describeLimit(e, when)
	e.describeHeap(k.heap, when)
	if k.heap.Python != nil {
		k.describeVariables(e)
	}
	if cause, holder := k.blame(); cause != inHolder || k.stayed(holder) {
		e.describeThreads(k.heap, when)
	}
	return e
}

// describeProcesses adds how much memory is outside of the largest process, unless that is little.
func (k *kill) describeProcesses(e *Explanation, when string) {
	h := &k.heap
	if h.OtherProcessBytes <= k.top/10 {
		return
	}
	e.add("The largest process used %s, %s, and %s.", MiB(h.ProcessBytes), when, h.others())
	if k.earlier.ProcessBytes > 0 {
		e.add("At a reading %s earlier, it used %s, and %s.", k.betweenReadings(), MiB(k.earlier.ProcessBytes), k.earlier.others())
	}
}

// describeLimit adds the heap limit, and the size of the heap of Java at the time of its reading.
func (k *kill) describeLimit(e *Explanation, when string) {
	h := &k.heap
	name := h.collector.name
	switch blamed, _ := k.blame(); {
	case k.limit == 0:
		e.add("The container has no limit, so the pod or the node ran out of memory.")
	case h.Limit == 0:
	case h.language == stacktrace.Go:
		e.add("The program was started with %s.", h.collector.limitTo(h.Limit))
	case blamed == largeHeap:
		e.add("The heap of %s may grow to %s, and with the rest of the memory that does not fit into %s.",
			name, MiB(h.Limit), MiB(k.limit))
	case h.Limit <= k.limit/2:
		e.add("The heap of %s may grow to only %s, so much of the memory is outside of it.", name, MiB(h.Limit))
	case blamed == outsideHeap:
		e.add("The heap of %s may grow to %s, but it was much smaller.", name, MiB(h.Limit))
	case h.hasHardLimit():
		e.add("The heap of %s may grow to %s, and its size at the kill is unknown. "+
			"Either it has grown too much for the container, or the memory outside of it has.", name, MiB(h.Limit))
	}
	if h.Java == nil {
		return
	}
	e.add("The heap, read %s, used %s of the %s that the JVM had committed, and %s were outside of it.",
		when, MiB(h.Java.ResidentBytes), MiB(h.Java.CommittedBytes), MiB(k.outside()))
	if before := k.earlier.Java; before != nil && k.growth() > 0 {
		e.add("%s, and the heap by %s.", k.processGrowth(), MiB(max(h.Java.ResidentBytes-before.ResidentBytes, 0)))
	}
}

// describeVariables adds how much the variables have grown between the readings.
func (k *kill) describeVariables(e *Explanation) {
	var parts []string
	for _, h := range e.Holders {
		switch growth, known := k.growthOf(h); {
		case known && growth > h.Bytes/20: // the sizes are estimates
			parts = append(parts, h.Name+" grew by "+MiB(growth))
		case known && k.stayed(h):
			parts = append(parts, h.Name+" did not grow")
		}
	}
	if parts != nil {
		e.add("%s, and %s.", k.processGrowth(), strings.Join(parts, ", and "))
	} else if len(e.Holders) > 0 && k.cause() != inProcesses {
		e.add("%s is the largest holder. It is unknown whether it has grown.", e.Holders[0].Name)
	}
}

// processGrowth begins a sentence about the growth between the readings.
func (k *kill) processGrowth() string {
	return fmt.Sprintf("Since a reading %s earlier, the process grew by %s", k.betweenReadings(), MiB(k.growth()))
}

func (k *kill) betweenReadings() string {
	return duration.Words(max(k.earlier.age()-k.heap.age(), time.Second))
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
