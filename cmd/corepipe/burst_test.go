// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
)

// slot acquires a slot like a capture of another pod.
func (h *host) slot() (release func(), ok bool, err error) {
	h.t.Helper()
	w, err := h.spool.Create("1-1-1-1")
	must(h.t, err)
	defer func() { must(h.t, w.Discard()) }()
	return w.CaptureSlot(h.config.MaxConcurrent)
}

func TestP5_BurstOfAnotherPodDoesNotChangeTheDecision(t *testing.T) {
	for name, c := range map[string]struct {
		slots    int
		decision *capture.Decision // nil if the node handler is not running
		size     int64
		reason   spool.Reason
	}{
		"kept":            {1, &capture.Decision{Action: capture.Keep}, coreSize, ""},
		"opted out":       {1, &capture.Decision{Action: capture.Drop, Reason: spool.ReasonOptedOut}, 0, spool.ReasonOptedOut},
		"no node handler": {8, nil, coreSize, ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := install(t, func(config *capture.Config) { config.MaxConcurrent = c.slots })
			for range 20 {
				release, ok, err := h.slot()
				must(t, err)
				if ok {
					t.Cleanup(release)
				}
			}
			if c.decision != nil {
				n, _ := h.nodeHandler(*c.decision)
				close(n.proceed)
			}
			h.run(os.Getpid(), nil)
			if _, _, o := h.entry(); o.Size != c.size || o.Suppressed != c.reason {
				t.Errorf("outcome = %+v, want a core of %d bytes, and the reason %q", o, c.size, c.reason)
			}
		})
	}
}

func TestP5_LongWaitForTheDecisionNeedsASlot(t *testing.T) {
	for name, c := range map[string]struct {
		slots, used int // used by another pod
		timeout     capture.Duration
		want        capture.Duration
	}{
		"free slot":               {32, 0, capture.Duration(patience), capture.Duration(patience)},
		"burst of another pod":    {32, 100, capture.Duration(patience), capture.Duration(patience)},
		"all slots are used":      {1, 1, capture.Duration(patience), capture.ShortAnswerTimeout},
		"core_pipe_limit is 1":    {0, 0, capture.Duration(patience), capture.ShortAnswerTimeout},
		"short timeout, any slot": {0, 0, capture.ShortAnswerTimeout / 2, capture.ShortAnswerTimeout / 2},
	} {
		t.Run(name, func(t *testing.T) {
			h := install(t, func(config *capture.Config) {
				config.AnswerSlots = c.slots
				config.AnswerTimeout = c.timeout
			})
			for range c.used {
				release, ok, err := h.spool.AnswerSlot("1-1-1-1", c.slots)
				must(t, err)
				if ok {
					t.Cleanup(release)
				}
			}
			n, _ := h.nodeHandler(capture.Decision{Action: capture.Keep})
			close(n.proceed)
			h.run(os.Getpid(), nil)
			if got := h.receive(n.requests).Wait; got != c.want {
				t.Errorf("corepipe waits %v for its decision, want %v", got, c.want)
			}
		})
	}
}

func TestSlotOfTheWaitIsHeldUntilTheDecision(t *testing.T) {
	h := newHost(t, func(c *capture.Config) { c.AnswerSlots = 1 })
	isFree := func() bool {
		release, ok, err := h.spool.AnswerSlot("1-1-1-1", 1)
		must(t, err)
		if ok {
			release()
		}
		return ok
	}
	n, _ := h.nodeHandler(capture.Decision{Action: capture.Keep})
	v := h.start("random 1")
	v.crash()
	h.receive(n.requests)
	if isFree() {
		t.Error("the only slot is free, although corepipe waits for its decision")
	}
	close(n.proceed)
	v.wait()
	if !isFree() {
		t.Error("the slot is in use after the release of the process")
	}
}
