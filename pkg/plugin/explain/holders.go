// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"bytes"
	"regexp"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/memory"
)

const fullJavaHeap = "Java heap is full"

// heapSpace matches the messages of an OutOfMemoryError that is about the heap.
var heapSpace = regexp.MustCompile(`^(Java heap space|GC overhead)`)

// NameHolders adds the holders in the heap dump from SetHeapDump to the explanation of a crash. The
// largest one enters the title only if all of this is true:
//
//   - The crash is an OutOfMemoryError, and its log says "Java heap space" or "GC overhead".
//   - The JVM wrote the dump for an OutOfMemoryError, in the same container and image. A dump that
//     belongs to another container of the pod must be from the last minute of the crashed run.
//   - The holder has filled the heap, as memory.FullHeapHolder defines it.
func (e *Explanation) NameHolders() {
	if e.heapDump == nil {
		return
	}
	e.Holders = memory.ExplainHeapDump(e.heapDump)
	holder := memory.FullHeapHolder(e.heapDump, e.crash)
	if holder == "" || !e.dumpsCrashedProgram() || !e.diedOfJavaHeap() {
		return
	}
	e.Title = fullJavaHeap + ": " + holder
	e.Heading = fullJavaHeap
	e.Location = holder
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

// diedOfJavaHeap reports whether the crash is an OutOfMemoryError about the heap. Only the log has
// the message of that error, and a program can survive earlier ones.
func (e *Explanation) diedOfJavaHeap() bool {
	const label = memory.JavaError + ": "
	isError := errorOf(e.crash) == memory.JavaError || strings.HasPrefix(crash.Reason(e.crash), fullJavaHeap)
	last := bytes.LastIndex(e.Log.Text, []byte(label))
	return isError && last >= 0 && heapSpace.Match(e.Log.Text[last+len(label):])
}

// holderLines returns Holders as indented lines.
func (e *Explanation) holderLines() (lines []string) {
	for _, line := range e.Holders.Lines() {
		lines = append(lines, "  "+line)
	}
	return lines
}
