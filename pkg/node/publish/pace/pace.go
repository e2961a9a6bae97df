// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package pace decides when a node writes the next record of a container that crashes in a loop.
//
// A loop has a budget of five records, and gains another one every 110 seconds. An hour therefore
// contains at most 37 records, and with the default back-off of the kubelet no crash waits. After
// its first hour, a loop is old: it pauses for a sixth of its age after each record, up to
// MaxDelay. The first three records of a loop have a log, and then about one in each hour.
//
// If the log of a crash reports another error, the crash gets a record with a log at once.
// Errors limits these further records.
//
// The package reads no clock, so that a simulation can use it.
package pace

import (
	"time"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/duration"
)

const (
	// MinDelay is the longest time for which a crash waits in the first hour of a loop.
	MinDelay = 2 * time.Minute
	// MaxDelay is the longest time for which any crash waits. It must stay well below
	// history.LateAfter.
	MaxDelay = 30 * time.Minute

	// transit is the part of a delay that a record needs to reach a watch.
	transit  = 10 * time.Second
	interval = MinDelay - transit
	minPause = 8 * time.Second
	burst    = 5
	oldAfter = time.Hour
	// agePerDelay is the ratio of the age of an old loop to its delay.
	agePerDelay = 6

	firstLogs = 3
	// logInterval is less than twice MaxDelay, so that each second record of an old loop has a log.
	logInterval = 50 * time.Minute
)

// Loop is the pace of the crashes that can share a record. Its user calls Crashed for each crash.
// As soon as a crash waits and Due is reached, it writes a record and calls Recorded. The zero
// value has had no crash.
type Loop struct {
	// began and crashed are the times of the first and the last crash.
	began, crashed time.Time
	// recorded is the time of the last record, and pause the pause of an old loop after it.
	recorded time.Time
	pause    time.Duration
	// rested is the time from which the loop has its whole budget again.
	rested time.Time
	// logs is the number of crashes that have kept their log, and logged the time of the last one.
	logs   int
	logged time.Time
}

// Crashed notes a crash, also one that keeps its core and has a record of its own. If the loop has
// ended, a new one begins.
func (l *Loop) Crashed(now time.Time) {
	if l.Ended(now) {
		l.began = now
		l.pause = 0
		l.logs = 0
	}
	l.crashed = now
}

// Due returns the time from which the next record is allowed. The end of a loop ends its pause.
func (l *Loop) Due() time.Time {
	pause := min(l.pause, l.crashed.Add(crash.LoopEndsAfter).Sub(l.recorded))
	return duration.Later(l.recorded.Add(max(minPause, pause)), l.rested.Add(-(burst-1)*interval))
}

// Recorded notes that a record contains all crashes so far. It returns the longest time for which
// the next ones wait, which is status.repeatDelaySeconds of that record. If that exceeds MinDelay,
// status.repeatsDueTime is now plus the delay.
func (l *Loop) Recorded(now time.Time) (delay time.Duration) {
	l.recorded = now
	// The records of Errors.Due can exceed the budget. That must not delay the next crashes.
	l.rested = duration.Earlier(duration.Later(l.rested, now).Add(interval), now.Add(burst*interval))
	l.pause = 0
	age := now.Sub(l.began)
	if age < oldAfter || l.Ended(now) {
		return MinDelay
	}
	delay = min(age/agePerDelay, MaxDelay).Truncate(time.Minute)
	l.pause = delay - transit
	return delay
}

// LogDue reports whether a crash that begins a record keeps its log.
func (l *Loop) LogDue(now time.Time) bool {
	return l.logs < firstLogs || now.Sub(l.logged) >= logInterval
}

// Logged notes that a crash has kept its log.
func (l *Loop) Logged(now time.Time) {
	l.logs++
	l.logged = now
}

// Ended reports whether the next crash begins a new loop.
func (l *Loop) Ended(now time.Time) bool { return now.Sub(l.crashed) >= crash.LoopEndsAfter }

// Rested reports whether the loop has its whole budget. A new Loop in its place then writes no more
// records than the first hour of a loop allows.
func (l *Loop) Rested(now time.Time) bool { return !now.Before(l.rested) }
