// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"bytes"
	"testing"

	"example.io/coredump/pkg/corefile/corefiletest"
)

func TestP23_DroppedDumpIsTracedDuringTheBurstOfAnotherPod(t *testing.T) {
	s, w := tracedSession(t, Decision{})
	s.Config.MaxConcurrent = 8
	other, err := s.Entry.Spool().Create("1-1-1-abc")
	must(t, err)
	defer other.Close()
	for range 20 {
		release, ok, err := other.TraceSlot(s.Config.MaxConcurrent)
		must(t, err)
		if ok {
			t.Cleanup(release)
		}
	}
	sent := send(w, bytes.NewReader(corefiletest.Core(4<<20, 1)))
	if o := s.Capture(t.Context(), dropAndTrace); !hasTrace(s.Entry) {
		t.Errorf("the crash has the outcome %+v and no stack traces, want them", o)
	}
	<-sent
}
