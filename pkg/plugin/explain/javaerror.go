// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/javaoptions"
	"example.io/coredump/pkg/crash/memory"
)

// hadJavaError is the title of a heap dump that a JVM has written for that error. The dump does not
// show which limit the error names.
const hadJavaError = "the JVM had an OutOfMemoryError"

const (
	javaHeapAdvice = "Look at the holders in a heap dump, or raise -Xmx and the container's limit by the same amount."
	exitAdvice     = "After this error, a JVM can keep running but stop working. To let it exit instead, you can add " +
		javaoptions.ExitOnError + ". The program then cannot catch the error."
)

// adviseJavaHeap replaces the general next step if the log shows that the heap of Java was full.
// It removes that step if the kernel has refused a thread, which Java reports with the same error.
// It also sets Memory.FullJavaHeap.
func (e *Explanation) adviseJavaHeap() {
	if e.diedOfJavaHeap() {
		e.Memory = cmp.Or(e.Memory, &memory.Explanation{})
		e.Memory.Next = javaHeapAdvice
	} else if e.Memory != nil && errorOf(e.crash) == memory.JavaError && e.restrictionAdvice() != "" {
		e.Memory.Next = ""
	}
	if e.Memory != nil {
		e.Memory.FullJavaHeap = e.diedOfJavaHeap() || crash.Reason(e.crash) == cause.FullJavaHeap
	}
}

// adviseSurvivor adds the advice for the heap dump of an OutOfMemoryError without a known crash.
func (e *Explanation) adviseSurvivor(pod Pod) {
	d := e.heapDump
	if d == nil || e.Crash != "" || !memory.HadJavaError(d) {
		return
	}
	if memory.FullHeapHolder(d, d) != "" {
		e.Advice = append(e.Advice, javaHeapAdvice)
	}
	s := newSetup(pod.Get(), d.Spec.ContainerName, nil)
	if !javaoptions.ExitsOnError(&s.container) && !s.has("-XX:+CrashOnOutOfMemoryError") {
		e.Advice = append(e.Advice, exitAdvice)
	}
}
