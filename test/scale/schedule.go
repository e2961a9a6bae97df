// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"sort"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/publish/pace"
	"example.io/coredump/pkg/util/duration"
)

// future is the time for which records continue to appear after a bucket has been built.
const future = Day / 2

// write describes a record of a pod.
type write struct {
	// first and last are the numbers of its crashes. The first crash of the pod has the number 0.
	first, last int
	// at is the time of the write, since the first crash of the pod.
	at time.Duration
	// delay is status.repeatDelaySeconds.
	delay time.Duration
	log   v1alpha1.LogState
	// newError is status.newError.
	newError bool
}

// schedule contains the records of a pod in the order in which its node writes them.
type schedule []write

// pacing returns the schedule of a pod that crashes at an interval for some time.
type pacing func(interval, total time.Duration) schedule

// currentPace is the pacing of the node handler.
func currentPace(interval, total time.Duration) (s schedule) {
	began := time.Unix(0, 0)
	var loop pace.Loop
	first := 0
	log := v1alpha1.LogSkipped
	for crash := range int(total/interval) + 1 {
		now := began.Add(time.Duration(crash) * interval)
		loop.Crashed(now)
		if crash == first && loop.LogDue(now) {
			loop.Logged(now)
			log = v1alpha1.LogStored
		}
		if due := duration.Later(now, loop.Due()); due.Before(now.Add(interval)) {
			s = append(s, write{first: first, last: crash, at: due.Sub(began), delay: loop.Recorded(due), log: log, newError: first == 0})
			log = v1alpha1.LogSkipped
			first = crash + 1
		}
	}
	return s
}

// releasedPace is the pacing of release 5eb836a2. With BackOff, each crash has its own record.
func releasedPace(interval, total time.Duration) (s schedule) {
	for crash := range int(total/interval) + 1 {
		s = append(s, write{first: crash, last: crash, at: time.Duration(crash) * interval, delay: pace.MinDelay})
	}
	return s
}

// runsPace is the pacing if each crash has a new pod, and thus a record with a log.
func runsPace(interval, total time.Duration) schedule {
	s := releasedPace(interval, total)
	for i := range s {
		s[i].log = v1alpha1.LogStored
		s[i].newError = true
	}
	return s
}

// until returns the records that have been written at a time since the first crash.
func (s schedule) until(at time.Duration) schedule {
	return s[:sort.Search(len(s), func(i int) bool { return s[i].at > at })]
}
