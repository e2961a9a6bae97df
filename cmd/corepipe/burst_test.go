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
