// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import "time"

// Count returns the number of crashes that the object describes: one and its repeats.
func (c *PodCrash) Count() int64 {
	if c.Status.Repeats == nil {
		return 1
	}
	return 1 + c.Status.Repeats.Count
}

// LastTime returns the time of the last repeat, or of the crash if there is none.
func (c *PodCrash) LastTime() time.Time {
	if r := c.Status.Repeats; r != nil && !r.LastTime.IsZero() {
		return r.LastTime.Time
	}
	return c.Spec.Process.Time.Time
}

// releasedRepeatDelay is the RepeatDelay of release 21d51f4. Its nodes collect repeats for ten
// minutes, and look for complete collections every ten seconds.
const releasedRepeatDelay = 620 * time.Second

// RepeatDelay returns the maximum time for which a repeat of the crash waits on the node, while the
// store is available. It is 0 for a crash with a core, which does not delay the next crash.
func (c *PodCrash) RepeatDelay() time.Duration {
	switch core := c.Status.Core; {
	case core.State != CoreMissing || core.Reason == "deleted":
		return 0
	case c.Status.RepeatDelaySeconds <= 0:
		return releasedRepeatDelay
	}
	return time.Duration(c.Status.RepeatDelaySeconds) * time.Second
}

// RepeatsDue returns the time until which repeats can wait on the node without a newer object. The
// node stores a later repeat immediately. If some crashes of a container keep their core, the
// latest time of all its objects applies.
func (c *PodCrash) RepeatsDue() time.Time {
	if due := c.Status.RepeatsDueTime; due != nil {
		return due.Time
	}
	// The node may have stored this object one delay after LastTime, and collects for another one.
	return c.LastTime().Add(2 * c.RepeatDelay())
}
