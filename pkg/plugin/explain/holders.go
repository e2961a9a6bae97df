// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/memory"
)

// nameHolders adds the holders in the heap dump from SetHeapDump to the explanation of a crash. The
// largest one enters the title only if all of this is true:
//
//   - The crash is an OutOfMemoryError, and its log says "Java heap space" or "GC overhead".
//   - The JVM wrote the dump for an OutOfMemoryError, in the same container and image. A dump that
//     belongs to another container of the pod must be from the last minute of the crashed run.
//   - The holder has filled the heap, as memory.FullHeapHolder defines it.
func (e *Explanation) nameHolders() {
	if e.heapDump == nil {
		return
	}
	e.Holders = memory.ExplainHeapDump(e.heapDump)
	holder := memory.FullHeapHolder(e.heapDump, e.crash)
	if holder == "" || !e.dumpsCrashedProgram() || !e.diedOfJavaHeap() {
		return
	}
	e.Title = cause.FullJavaHeap + ": " + holder
	e.Heading = cause.FullJavaHeap
	e.Location = holder
	e.Holder = holder
}

// CanNameHolder reports whether the holders in a heap dump can change the title of a group.
func CanNameHolder(g *v1alpha1.CrashGroup) bool {
	return g.Status.Reason == memory.JavaError || g.Status.Reason == cause.FullJavaHeap
}

// dumpsCrashedProgram reports whether the heap dump is from the program that has crashed.
func (e *Explanation) dumpsCrashedProgram() bool {
	if e.heapDump.Spec.ContainerName != e.crash.Spec.ContainerName {
		return e.hasOwnHeapDump // a misfiled dump also has the image of the other container
	}
	return sameImage(&e.heapDump.Spec, &e.crash.Spec)
}

// sameImage reports whether two records are known to have the same image.
func sameImage(a, b *v1alpha1.CoreDumpSpec) bool {
	if a.ImageID != "" && b.ImageID != "" {
		return a.ImageID == b.ImageID
	}
	return a.Image != "" && a.Image == b.Image
}

// diedOfJavaHeap reports whether the crash is an OutOfMemoryError about the heap.
func (e *Explanation) diedOfJavaHeap() bool {
	_, proven := findFullHeap(e.crash, e.Log.Text)
	return proven
}

// holderLines returns Holders as indented lines.
func (e *Explanation) holderLines() (lines []string) {
	for _, line := range e.Holders.Lines() {
		lines = append(lines, "  "+line)
	}
	return lines
}
