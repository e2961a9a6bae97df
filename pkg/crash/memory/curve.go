// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package memory explains why a container ran out of memory, from the samples and the heap profile
// in its record. Its texts state what was measured, mark what that only suggests, and end with the
// next step. Nothing in this package affects the group of a crash.
package memory

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Curve is the memory of a container over time. It has at least one sample.
type Curve []v1alpha1.MemorySample

// Of returns the samples of an exit, or nil without samples. e can be nil.
func Of(e *v1alpha1.ContainerExit) Curve {
	if e == nil || e.Memory == nil || len(e.Memory.Samples) == 0 {
		return nil
	}
	return e.Memory.Samples
}

// Used returns the bytes of a sample that the kernel cannot free.
func Used(s v1alpha1.MemorySample) int64 { return s.Anonymous + s.Shared }

// Age returns the time from a sample to the end of the container.
func Age(s v1alpha1.MemorySample) time.Duration {
	return time.Duration(s.MillisecondsBeforeExit) * time.Millisecond
}

// Last returns the newest sample.
func (c Curve) Last() v1alpha1.MemorySample { return c[len(c)-1] }

// Peak returns the highest usage in bytes.
func (c Curve) Peak() (peak int64) {
	for _, s := range c {
		peak = max(peak, Used(s))
	}
	return peak
}

// At returns the newest sample of at least the given age, or else the oldest one.
func (c Curve) At(age time.Duration) v1alpha1.MemorySample {
	return c.newest(func(s v1alpha1.MemorySample) bool { return Age(s) >= age })
}

// newest returns the newest sample that matches, or else the oldest one.
func (c Curve) newest(matches func(v1alpha1.MemorySample) bool) v1alpha1.MemorySample {
	i := len(c) - 1
	for i > 0 && !matches(c[i]) {
		i--
	}
	return c[i]
}

// until returns the curve as if the container had ended at the given age, which must not exceed
// that of the first sample.
func (c Curve) until(age time.Duration) Curve {
	c = slices.DeleteFunc(slices.Clone(c), func(s v1alpha1.MemorySample) bool { return Age(s) < age })
	for i := range c {
		c[i].MillisecondsBeforeExit -= age.Milliseconds()
	}
	return c
}

// growth returns by how much the memory has grown after the start, or 0, and in which time. All
// programs grow at their start, which is the first fifth of the time, but at most two minutes.
func (c Curve) growth() (int64, time.Duration) {
	for _, s := range c {
		if Age(c[0])-Age(s) >= min(Age(c[0])/5, 2*time.Minute) {
			return max(Used(c.Last())-Used(s), 0), Age(s)
		}
	}
	return 0, 0
}
