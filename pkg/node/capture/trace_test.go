// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"bytes"
	"context"
	"io"
	"os"
	"testing"
	"time"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/process"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

var defaultTraceHold = traceHold

// tracedSession returns a session with a live process. Its node handler responds with the second
// decision. Its trace returns the text "trace". It raises traceHold until the end of the test,
// because a busy machine can exceed the default.
func tracedSession(t *testing.T, second Decision) (s *Session, w *os.File) {
	t.Helper()
	traceHold = time.Hour
	t.Cleanup(func() { traceHold = defaultTraceHold })
	s, w = newSession(t)
	s.holdChild(t)
	s.Config.MaxConcurrent = 1
	s.NodeHandler = &fakeNodeHandler{second: second}
	s.RunCorestack = func(context.Context, corestack.Source) ([]byte, error) { return []byte("trace"), nil }
	return s, w
}

func hasTrace(e *spool.Writer) bool {
	b, err := e.ReadFile(spool.TraceFile, 100)
	return err == nil && string(b) == "trace"
}

var (
	keepAndTrace = Decision{Action: Keep, Traces: true}
	dropAndTrace = Decision{Action: Drop, Reason: spool.ReasonRateLimit, Traces: true}
)

func TestTraceGetsMemoryFilesAndHeadOfTheCore(t *testing.T) {
	required.Root(t, "needs root to open the mapped files of a process")
	s, w := tracedSession(t, keep)
	complete := corefiletest.Core(8<<20, 1)
	s.RunCorestack = func(_ context.Context, source corestack.Source) ([]byte, error) {
		head := make([]byte, corefiletest.MinSize)
		if _, err := source.Core.ReadAt(head, 0); err != nil || !bytes.Equal(head, complete[:len(head)]) {
			t.Errorf("the core has no head: %v", err)
		}
		if source.Memory == nil || len(source.Files) == 0 {
			t.Errorf("source = %+v, want the memory and the mapped files", source)
		}
		_, err := w.Write(complete[corefiletest.MinSize:]) // the rest of the core
		w.Close()
		return []byte("trace"), err
	}
	_, err := w.Write(complete[:corefiletest.MinSize])
	must(t, err)
	o := s.Capture(t.Context(), keepAndTrace)
	if o.Size != int64(len(complete)) || o.Truncated != "" || !hasTrace(s.Entry) {
		t.Errorf("outcome = %+v, want a complete core of %d bytes and a saved trace", o, len(complete))
	}
}

func TestSecondDecisionStopsTheCopy(t *testing.T) {
	s, w := tracedSession(t, Decision{Action: Drop, Reason: spool.ReasonRepeated})
	send(w, endlessCore())
	o := s.Capture(t.Context(), keepAndTrace)
	if o.Suppressed != spool.ReasonRepeated || o.Size != 0 || o.Truncated != "" || !o.Answered || !hasTrace(s.Entry) {
		t.Errorf("outcome = %+v, want an answer, no bytes, suppressed with ReasonRepeated, and a saved trace", o)
	}
	if _, err := s.Entry.OpenCore(); err == nil {
		t.Error("the entry has a core")
	}
}

func TestTraceDoesNotHoldProcessWithCompleteCore(t *testing.T) {
	s, w := tracedSession(t, Decision{})
	released := make(chan struct{})
	s.Stream = &closeNotifier{Stream: s.Stream, closed: released}
	s.RunCorestack = func(context.Context, corestack.Source) ([]byte, error) { <-released; return []byte("trace"), nil }
	_, err := w.Write(corefiletest.Core(10_000, 1))
	must(t, err)
	w.Close()
	if o := s.Capture(t.Context(), keepAndTrace); o.Size != 10_000 || !hasTrace(s.Entry) {
		t.Errorf("outcome = %+v, want 10000 bytes and a saved trace", o)
	}
}

// closeNotifier closes a channel when the stream is closed.
type closeNotifier struct {
	Stream
	closed chan struct{}
}

func (c *closeNotifier) Close() error { close(c.closed); return c.Stream.Close() }

func TestStackTracesDependOnTheDecision(t *testing.T) {
	for name, c := range map[string]struct {
		decision Decision
		answered bool
		others   int // dropped dumps that are being traced
		want     bool
	}{
		"kept":                         {keepAndTrace, true, 1, true},
		"kept without a node handler":  {keep, false, 0, true},
		"kept by a released version":   {keep, true, 0, false}, // traces the finished core itself
		"dropped":                      {dropAndTrace, true, 0, true},
		"dropped during other crashes": {dropAndTrace, true, 1, false},
		"opted out":                    {Decision{Action: Drop, Reason: spool.ReasonOptedOut, Traces: true}, true, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			s, w := tracedSession(t, Decision{})
			if !c.answered {
				s.NodeHandler = nil
			}
			for range c.others {
				release, _, err := s.Entry.TraceSlot(s.Config.MaxConcurrent)
				must(t, err)
				defer release()
			}
			sent := send(w, bytes.NewReader(corefiletest.Core(4<<20, 1)))
			o := s.Capture(t.Context(), c.decision)
			if o.Suppressed != c.decision.Reason || o.Truncated != "" || hasTrace(s.Entry) != c.want {
				t.Errorf("%+v, stack traces: %v", o, hasTrace(s.Entry))
			}
			if n := <-sent; c.decision.Action == Drop && n > 1<<20 {
				t.Errorf("%d bytes were read", n)
			}
			if _, err := s.Entry.Open(spool.HeadFile); err == nil {
				t.Error("the head of the core is still in the entry")
			}
		})
	}
}

func TestDroppedDumpIsKeptAfterItsTrace(t *testing.T) {
	s, w := tracedSession(t, keep)
	s.Config.ProcFiles = []string{process.StatusFile, "maps"}
	complete := corefiletest.Core(8<<20, 1)
	send(w, bytes.NewReader(complete))
	s.SaveStatus()
	o := s.Capture(t.Context(), Decision{Action: Drop, Reason: spool.ReasonConcurrency, Traces: true})
	f, err := s.Entry.OpenCore()
	must(t, err)
	defer f.Close()
	got, err := io.ReadAll(f)
	must(t, err)
	if o.Suppressed != "" || o.Truncated != "" || !bytes.Equal(got, complete) {
		t.Errorf("outcome = %+v with %d bytes, want the complete, unchanged core of %d", o, len(got), len(complete))
	}
	if files, err := s.Entry.ContextFiles(); err != nil || len(files) != 2 {
		t.Errorf("files of the process: %q, %v", files, err)
	}
}

func TestP23_ProcessIsHeldOneSecondForItsTraceOnly(t *testing.T) {
	s, w := tracedSession(t, Decision{})
	traceHold = defaultTraceHold
	s.RunCorestack = func(ctx context.Context, _ corestack.Source) ([]byte, error) { <-ctx.Done(); return nil, ctx.Err() }
	send(w, endlessCore())
	if o := s.Capture(t.Context(), dropAndTrace); o.Suppressed != spool.ReasonRateLimit || o.HoldMicros < traceHold.Microseconds() {
		t.Errorf("outcome = %+v, want suppressed with ReasonRateLimit after at least %v", o, traceHold)
	}
}

func TestDroppedDumpWithoutHeadersReleasesTheProcess(t *testing.T) {
	s, w := tracedSession(t, Decision{})
	traceHold = defaultTraceHold
	_, err := w.Write(corefiletest.Header(1 << 30)[:70]) // and no more
	must(t, err)
	if o := s.Capture(t.Context(), dropAndTrace); o.Suppressed != spool.ReasonRateLimit || o.Truncated != "" || hasTrace(s.Entry) {
		t.Errorf("outcome = %+v, want suppressed with ReasonRateLimit, not truncated, and no saved trace", o)
	}
}
