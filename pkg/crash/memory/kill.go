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
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// maxProfileAge is the age up to which a heap profile can explain a kill.
const maxProfileAge = 10 * time.Minute

// cause is the best explanation of a kill. A higher value has better evidence.
type cause int

const (
	unknown          cause = iota
	onlyCurve              // the samples have a shape, which can be unclear
	atStart                // the run was too short for a shape
	largestHolder          // a variable holds a part of the memory, and may have grown
	inProcesses            // several processes share the memory
	largeHeap              // the heap of Java and the rest do not fit into the limit
	outsideHeap            // most of the memory is outside of the heap of Java or Node.js
	inHolder               // a function or a variable holds much of the memory, or has grown
	inGoroutines           // the stacks of goroutines hold much of it
	inOtherContainer       // another container has grown into the limit of the pod
	inShared               // tmpfs or shared memory holds much of the memory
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
	// leftover is the part of limit that files take which the samples do not show.
	leftover int64
	// pod is nil unless other containers have left less than limit.
	pod *v1alpha1.PodMemory
	// curve is nil without samples. The remaining fields are then empty.
	curve      Curve
	shape      shape
	from, last v1alpha1.MemorySample
	stall      time.Duration
	// heap is the last reading, and earlier the one before the growth.
	heap, earlier heap
}

// newKill returns nil unless the kernel has killed the container for lack of memory, or files have
// left it no memory to start.
func newKill(c *v1alpha1.PodCrash) *kill {
	e := c.Spec.Process.Exit
	if e == nil || c.Status.Summary == nil {
		return nil
	}
	full := e.LeftoverBytes > e.MemoryLimit/10*9
	starved := full && e.Ending == v1alpha1.EndingStartFailed && e.ErrorClass == ""
	if c.Status.Summary.Code != crash.OutOfMemory && !starved {
		return nil
	}
	k := &kill{record: c, limit: e.MemoryLimit, curve: Of(e), ran: time.Duration(e.RunMilliseconds) * time.Millisecond}
	k.leftover = min(max(e.LeftoverBytes, 0), k.limit)
	k.pod = e.PodMemory
	if k.ran == 0 && !e.StartTime.IsZero() {
		k.ran = max(c.Spec.Process.Time.Sub(e.StartTime.Time)+time.Second, 0) // both are rounded down
	}
	if k.worker = e.Ending == v1alpha1.EndingWorkerKilled; k.worker {
		k.ran = 0
	}
	if k.curve != nil {
		k.last = k.curve.Last()
		k.top = max(k.available(), Used(k.last))
		k.shape, k.from = k.curve.shape(k.top)
		k.stall = k.curve.stall(k.top)
		k.heap = newHeap(cmp.Or(e.Memory.Heap, e.Memory.OtherHeap))
		k.earlier = newHeap(e.Memory.EarlierHeap)
	}
	return k
}

func (k *kill) cause() cause {
	files := k.last.Shared + k.leftover
	mostlyFiles := files > k.last.Anonymous && files >= max(k.top, k.limit)/3
	switch blamed, _ := k.blame(); {
	case mostlyFiles:
		return inShared
	case k.otherGrew():
		return inOtherContainer
	case blamed != unknown:
		return blamed
	case k.short():
		return atStart
	case k.curve != nil:
		return onlyCurve
	}
	return unknown
}

// short reports whether the container has a limit, and was killed just after its start.
func (k *kill) short() bool { return k.limit > 0 && k.ran > 0 && k.ran < minSpan }

// explains reports whether a sample of a size says something about the kill. One far below the
// limit does so only as part of a shape.
func (k *kill) explains(used int64) bool {
	related := k.shape != unclear || used >= k.top/2
	return related && used >= 1<<20
}

// sawSpike reports whether the samples show a spike, and do not only suggest one.
func (k *kill) sawSpike() bool {
	return k.shape == spike && (Used(k.last) >= k.top/4*3 || Used(k.last)-Used(k.from) >= k.top/4)
}

// rise describes a spike that the samples show, as in "rose from 50 to 380 MiB in 6 seconds".
func (k *kill) rise() string {
	took := duration.Words(max(Age(k.from)-k.stall, 1) + time.Second - 1)
	return fmt.Sprintf("rose from %s to %s in %s", words.Number(Used(k.from)>>20), MiB(Used(k.last)), took)
}

// details returns a few words for tables, such as "431 of 512 MiB in cache.Put", or "".
func (k *kill) details() string {
	_, holder := k.blame()
	switch cause := k.cause(); {
	case cause == unknown:
		return ""
	case cause == inShared:
		return share(k.last.Shared+k.leftover, k.limit) + " in " + Shared
	case cause == inOtherContainer:
		return "container " + k.pod.Container + " grew to " + share(k.pod.ContainerBytes, k.pod.Limit) + ", the pod's limit"
	case cause == inGoroutines:
		return "about " + words.Count(holder.goroutines, "goroutine") + " wait in " + holder.Name
	case cause == inHolder && k.heap.Python != nil:
		return share(holder.Bytes, k.heap.ProcessBytes) + " in " + holder.Text
	case cause == inHolder:
		return share(holder.Bytes, k.limit) + " in " + holder.Name + unlessEmpty(", inside %s", holder.dependency)
	case cause == largestHolder:
		return "the largest holder is " + holder.Text + ", with " + share(holder.Bytes, k.heap.ProcessBytes)
	case cause == inProcesses:
		return fmt.Sprintf("%s in %d processes, the largest with %s",
			share(k.heap.allProcesses(), k.limit), k.heap.OtherProcesses+1, MiB(k.heap.ProcessBytes))
	case cause == largeHeap:
		return fmt.Sprintf("a heap of up to %s and the rest do not fit into %s", MiB(k.heap.Limit), MiB(k.limit))
	case cause == outsideHeap:
		return share(Used(k.last), k.limit) + ", mostly outside of the heap of " + k.heap.collector.name
	case cause == atStart:
		return killedWithin(k.ran) + ", with a limit of " + quantity(k.limit)
	case k.shape == steady:
		return share(Used(k.last), k.limit) + " after steady growth" + unlessEmpty(", while %s ran", k.running())
	case k.sawSpike():
		return k.rise() + unlessEmpty(", while %s ran", k.running())
	case k.shape == spike, !k.explains(Used(k.last)): // the sample would suggest free memory
		return ""
	}
	return fmt.Sprintf("%s, %s before the kill", share(Used(k.last), k.limit), Ago(k.last))
}

// Set adds the memory to the record of an exit, after crash.SetExit. usage is nil without samples,
// and its field Heap can have any language. If the container ran out of memory, Set also adds the
// details to the text of the summary.
func Set(c *v1alpha1.PodCrash, usage *v1alpha1.MemoryUsage) {
	if usage != nil {
		stored := &v1alpha1.MemoryUsage{Samples: usage.Samples}
		switch {
		case newKill(c) == nil && !isJavaError(c):
		case newHeap(usage.Heap).language == stacktrace.Go:
			stored.Heap = usage.Heap
		default: // the plugin of release 5eb836a2 takes each Heap for that of Go
			stored.OtherHeap = usage.Heap
		}
		if stored.Heap != nil || stored.OtherHeap != nil {
			stored.EarlierHeap = usage.EarlierHeap
		}
		c.Spec.Process.Exit.Memory = stored
	}
	if k := newKill(c); k != nil {
		crash.SetDetails(c.Status.Summary, k.details())
	}
}
