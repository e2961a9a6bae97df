// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"fmt"

	"example.io/coredump/pkg/stacktrace"
)

// raise returns the advice to raise a limit, without a capital letter or a period.
func raise(limit int64) string { return "raise the limit of " + quantity(limit) }

// next returns what to do about a kill. If the evidence allows several causes, that is the
// experiment that distinguishes them.
func (k *kill) next() string {
	h := k.heap
	switch cause := k.cause(); {
	case k.limit == 0:
		return "Set a memory request that covers what the container needs, and a limit."
	case cause == inShared:
		return "Remove the files in /dev/shm and in emptyDir volumes with the medium Memory, move them to a disk, or " +
			raise(k.limit) + "."
	case cause == inHolder:
		return fmt.Sprintf("Check whether the program needs all that %s holds. "+
			"If so, %s. If not, free it or bound it.%s",
			h.holders()[0].Name, raise(k.limit), k.collectEarlier())
	case cause == largeHeap:
		return fmt.Sprintf("Lower the heap limit (%s), or %s and keep the size of the heap. "+
			"If the kills continue, look for growth outside of the heap.", h.collector.setting, raise(k.limit))
	case cause == smallHeap:
		return "Check buffers, threads, native libraries and other processes. If they need that much, " +
			raise(k.limit) + "."
	case cause == atStart:
		return "To let the program start, " + raise(k.limit) + "."
	case k.shape == spike:
		return "Look in the log for the last request or job, and let it use less memory at once, or " +
			raise(k.limit) + "."
	}
	return "To find the cause, " + raise(k.limit) + ". If the memory then levels off, the limit was too low. " +
		"If the kill only comes later, look for a leak." + k.collectEarlier()
}

// collectEarlier returns a sentence with a leading space if a heap limit could prevent the kill.
func (k *kill) collectEarlier() string {
	h := k.heap
	limited := h.Limit > 0 && h.Limit <= k.limit/10*9
	littleGarbage := h.language == stacktrace.Go && h.Bytes >= k.limit/4*3
	if h.collector.name == "" || limited || littleGarbage {
		return ""
	}
	return fmt.Sprintf(" Also set %s to about %s, so that %s collects its garbage in time.",
		h.collector.setting, MiB(k.limit/4*3), h.collector.name)
}
