// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// shape is the way in which the memory reached its final size.
type shape int

const (
	unclear shape = iota
	// level means that the memory was always near its final size.
	level
	// spike means that most of the growth came at the very end.
	spike
	// steady means that the memory grew again and again.
	steady
)

const (
	// minSpan is the shortest time of samples that can have a shape.
	minSpan = 10 * time.Second
	// maxGap is the longest time from the last sample of a shape to the end.
	maxGap = 30 * time.Second
	// maxSpike is the longest duration of a spike.
	maxSpike = 5 * time.Minute
	// maxStall is the longest time at the limit that still belongs to the steady growth before it,
	// and maxSpikeStall that for a spike.
	maxStall      = 30 * time.Minute
	maxSpikeStall = 2 * time.Minute
)

// stall returns the time for which the memory stayed at top bytes before the kill, or 0 if that
// exceeds maxStall. At the limit, the kernel first drops the code of the program and reads it
// again, which can take minutes (thrashing).
func (c Curve) stall(top int64) time.Duration {
	full := max(Used(c.Last())/100*97, top/10*9)
	var stall time.Duration
	for i := len(c) - 1; i >= 0 && Used(c[i]) >= full; i-- {
		stall = Age(c[i])
	}
	if stall > maxStall || Age(c.Last()) > maxGap {
		return 0
	}
	return stall
}

// shape returns how the memory reached top bytes, and the sample at which that began.
func (c Curve) shape(top int64) (shape, v1alpha1.MemorySample) {
	stall := c.stall(top)
	before, from := c.until(stall).rise(top)
	whole, begin := c.rise(top)
	recentSpike := before == spike && stall <= maxSpikeStall && whole != steady
	if before == steady || recentSpike {
		return before, c.At(Age(from) + stall)
	}
	return whole, begin
}

// plateau returns the size at which the memory stayed in the second half of the run, and for how
// long. It ignores the last eighth. Both are 0 if the size changed by more than 3%.
func (c Curve) plateau() (int64, time.Duration) {
	first := c.At(Age(c[0]) / 2)
	last := c.At(Age(c[0]) / 8)
	size := max(Used(first), Used(last))
	if min(Used(first), Used(last)) < size/100*97 {
		return 0, 0
	}
	return size, Age(first) - Age(last)
}

// rise is like shape, but expects no stall. It begins at the lowest sample after the first fifth of
// the time, because all programs grow at their start, and some free that memory again.
func (c Curve) rise(top int64) (shape, v1alpha1.MemorySample) {
	span := Age(c[0])
	if span < minSpan || Age(c.Last()) > maxGap {
		return unclear, c[0]
	}
	before := c.At(min(span/8, maxSpike))
	base := c[0]
	for _, s := range c {
		freed := Used(s) < Used(base)-top/20 && Age(s) >= Age(before)
		if Age(base) > span/5*4 || freed {
			base = s
		}
	}
	growth := top - Used(base)
	if growth <= top/10 {
		return level, base
	}
	// If the sample before is old, the growth until then can account for much of the rest.
	rate := float64(Used(before)-Used(base)) / max(Age(base)-Age(before), time.Second).Seconds()
	if rest := top - Used(before); rest >= growth/2 && float64(rest) >= 4*rate*Age(before).Seconds() {
		return spike, c.newest(func(s v1alpha1.MemorySample) bool { return Used(s) <= Used(before)+growth/10 })
	}
	from := c.newest(func(s v1alpha1.MemorySample) bool { return Used(s) <= Used(base)+growth/10 })
	// Runtimes with a garbage collector grow in steps, so it is enough if some periods have one.
	const periods, enough = 10, 3
	steps := 0
	high := Used(from)
	for i := range time.Duration(periods) {
		if used := Used(c.At(Age(from) / periods * (periods - 1 - i))); used >= high+growth/20 {
			steps++
			high = used
		}
	}
	if steps >= enough && Age(from) > min(span/4, maxSpike) {
		return steady, from
	}
	return unclear, from
}
