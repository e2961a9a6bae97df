// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/hang"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

const (
	// maxHang limits the description of a hang, and maxHangTitle its title, in bytes.
	maxHang, maxHangTitle = 800, 200
	// maxLinks is the number of threads that a deadlock describes.
	maxLinks = 4
)

// maxPlaces is the number of functions that a sentence names for a list of threads.
const maxPlaces = 3

// channels describe the states of goroutines that a channel blocks.
var channels = map[string]string{
	hang.Send:       "to send to a channel",
	hang.SendNil:    "to send to a nil channel, which blocks forever",
	hang.ReceiveNil: "to receive from a nil channel, which blocks forever",
}

// Hang returns HangTitle and Hang of v1alpha1.CrashSummary.
func Hang(r *stacktrace.Report, h hang.Hang) (title, sentence string) {
	switch {
	case len(h.Deadlock) > 0:
		title = "Deadlock" + in(hang.StackOf(r, h.Deadlock[0]))
		sentence = deadlock(r)
	case len(h.Blocked) > 0:
		title = "Blocked" + in(h.Blocked[0])
		sentence = blocked(r, h)
	case len(h.Busy) > 0:
		title = "Running" + in(h.Busy[0])
		sentence = busy(r, h)
	case h.Stuck != nil:
		calls := hang.Calls(frames.Traced(h.Stuck.Frames)).Plain()
		title = "Main thread" + in(h.Stuck)
		sentence = "A watchdog ended the process while the main thread was in " +
			cmp.Or(Calls(calls, len(calls)), "an unknown function")
	case h.Waiting != nil:
		awaited := h.Waiting.Wait.For
		if h.Network {
			awaited = "the network"
		}
		title = "Waiting for " + awaited + in(h.Waiting)
		sentence = title + ", as an idle program can also do"
		if len(h.Receivers) > 0 {
			sentence += ". " + describe(h.Receivers, "wait") + " to receive from a channel"
		}
	case len(h.Receivers) > 0:
		title = "Waiting" + in(h.Receivers[0])
		sentence = describe(h.Receivers, "wait") + " to receive from a channel, as idle goroutines also do"
	}
	return safetext.Line(title, maxHangTitle), safetext.Line(sentence, maxHang)
}

// deadlock describes the threads that wait for each other.
func deadlock(r *stacktrace.Report) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Deadlock: %s ", threadName(r, r.Deadlock[0]))
	for i, tid := range r.Deadlock {
		if i == maxLinks {
			fmt.Fprintf(&b, ", and so on: %d threads wait for each other", len(r.Deadlock))
			break
		}
		if i > 0 {
			b.WriteString(", which ")
		}
		b.WriteString(doing(r, hang.StackOf(r, tid)))
	}
	return b.String()
}

// blocked describes the blocked threads, and what the owner of their obstacle does.
func blocked(r *stacktrace.Report, h hang.Hang) string {
	s := h.Blocked[0]
	sentence := describe(h.Blocked, "wait") + " " + cmp.Or(channels[s.State], "for "+cmp.Or(object(r, s), s.State))
	if activity := doing(r, hang.StackOf(r, s.Wait.Owner)); activity != "" {
		sentence += ", which " + activity
	}
	if len(h.Busy) > 0 {
		sentence += ". " + busy(r, h)
	}
	return sentence
}

func busy(r *stacktrace.Report, h hang.Hang) string {
	if s := h.Busy[0]; h.Alone {
		return fmt.Sprintf("Only %s runs,%s", threadName(r, s.IDs[0]), cmp.Or(in(s), " in an unknown function"))
	}
	return describe(h.Busy, "run")
}

// describe says where threads or goroutines do something, for example "2 threads wait in pay
// (bank.cc:31) and in audit (bank.cc:52)". stacks must not be empty.
func describe(stacks []*stacktrace.Stack, verb string) string {
	count := 0
	var places []string
	for _, s := range stacks {
		count += s.Count
		if place := in(s); place != "" && !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	if len(places) > maxPlaces {
		places = append(places[:maxPlaces], " elsewhere")
	}
	noun := "thread"
	if stacks[0].State != "" {
		noun = "goroutine"
	}
	if count == 1 {
		verb += "s"
	} else {
		noun += "s"
	}
	return fmt.Sprintf("%d %s %s%s", count, noun, verb, strings.Join(places, " and"))
}
