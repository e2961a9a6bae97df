// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"debug/elf"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

// traced saves a stack trace with the given function like corepipe. It returns the second decision
// when the crash has been recorded.
func (f *fixture) traced(t *testing.T, w *spool.Writer, crash *ipc.Request, function string) capture.Decision {
	t.Helper()
	return f.tracedWith(t, w, crash, report(function))
}

func (f *fixture) tracedWith(t *testing.T, w *spool.Writer, crash *ipc.Request, r *stacktrace.Report) capture.Decision {
	t.Helper()
	b, err := json.Marshal(r)
	must(t, err)
	must(t, w.WriteFile(spool.TraceFile, b))
	d := f.Traced(t.Context(), crash)
	f.session(crash.Entry).collecting.Wait()
	return d
}

// outcomeOf returns the outcome of a capture after the decision.
func outcomeOf(d capture.Decision) spool.Outcome {
	return spool.Outcome{Answered: true, Suppressed: d.Reason}
}

func TestRepeatIsDroppedDuringItsCapture(t *testing.T) {
	for name, complete := range map[string]bool{"during the copy": false, "after the copy": true} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			for i, c := range []struct {
				function string
				repeated bool
			}{{"load_name", false}, {"load_name", false}, {"load_name", true}, {"send_mail", false}} {
				w, crash := f.begin(t)
				f.Decide(t.Context(), crash)
				d := f.traced(t, w, crash, c.function)
				if (d.Action == capture.Drop) != c.repeated || (d.Reason == spool.ReasonRepeated) != c.repeated {
					t.Errorf("crash %d: %+v", i, d)
				}
				if recorded := slices.Contains(f.recorded, crash.Entry); recorded == c.repeated {
					t.Errorf("crash %d: recorded during the capture: %t", i, recorded)
				}
				if complete {
					d = capture.Decision{}
				}
				e := f.end(t, w, crash, outcomeOf(d))
				o, err := e.Outcome()
				must(t, err)
				_, err = e.OpenCore()
				if (o.Suppressed == spool.ReasonRepeated) != c.repeated || errors.Is(err, fs.ErrNotExist) != c.repeated {
					t.Errorf("crash %d: %+v, %v", i, o, err)
				}
				if r := publish.LoadStacks(e); r == nil || r.Stacks[0].Frames[1].Function != c.function {
					t.Errorf("crash %d has no stack trace: %+v", i, r)
				}
			}
			if c := f.admitter.Counts(checkoutPod); c.Kept != 3 || c.Suppressed != 1 || len(f.recorded) != 3 {
				t.Errorf("%+v, recorded %q", c, f.recorded)
			}
		})
	}
}

func TestFullHeapsAreRepeatsOnlyBesideHeapDumps(t *testing.T) {
	const heapFull = "node::OOMErrorHandler"
	for _, test := range []struct {
		volume, innermost string
		want              int
	}{{"dumps", heapFull, 2}, {"", heapFull, 4}, {"dumps", "strlen", 4}} {
		f := newFixture(t)
		f.identity.result.Annotations = map[string]string{coredump.CollectVolumeAnnotation: test.volume}
		for _, function := range []string{"parse", "render", "send", "save"} {
			w, crash := f.begin(t)
			f.Decide(t.Context(), crash)
			r := report(function)
			r.Crash = corefile.CrashInfo{Class: elf.ELFCLASS64, Signal: crash.Meta.Signal}
			r.Stacks[0].Frames[0].Function = test.innermost
			f.end(t, w, crash, outcomeOf(f.tracedWith(t, w, crash, r)))
		}
		if got := f.admitter.Counts(checkoutPod).Kept; got != test.want {
			t.Errorf("with the volume %q, %d cores of four stacks in %s are kept, want %d", test.volume, got, test.innermost, test.want)
		}
	}
}

// A namespace can capture two dumps at the same time here.
func TestFiveCrashesOfOneBugAndOneOfAnotherLeaveDumpsOfBoth(t *testing.T) {
	defer func(d time.Duration) { slotTimeout = d }(slotTimeout)
	slotTimeout = patience
	f := newFixture(t)
	kept := map[string]int{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, function := range []string{"load_name", "load_name", "load_name", "load_name", "load_name", "send_mail"} {
		w, crash := f.begin(t)
		first := f.Decide(t.Context(), crash)
		all.Go(func() {
			d := f.traced(t, w, crash, function)
			if d.Action == capture.Keep {
				mu.Lock()
				kept[function]++
				mu.Unlock()
			} else {
				d.Reason = first.Reason
			}
			finish(t, w, outcomeOf(d))
			f.Ended(crash)
		})
	}
	all.Wait()
	f.Wait(t.Context())
	if kept["load_name"] == 0 || kept["load_name"] > 2 || kept["send_mail"] != 1 {
		t.Errorf("kept dumps: %v", kept)
	}
}

// Such a dump counts as decided, so opt-outs are not checked again before the upload.
func TestRejectedDumpOfAnUnknownPodIsNotKept(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want capture.Action
	}{"known": {nil, capture.Keep}, "unknown": {identity.ErrUnavailable, capture.Drop}} {
		f := newFixture(t)
		other, first := f.begin(t)
		f.Decide(t.Context(), first)
		_, second := f.begin(t)
		f.Decide(t.Context(), second) // all captures of the namespace are in use
		if c.err != nil {
			f.identity.errs = []error{c.err}
		}
		w, crash := f.begin(t)
		if d := f.Decide(t.Context(), crash); d.Reason != spool.ReasonConcurrency {
			t.Fatalf("%s: Decide = %+v, want ReasonConcurrency", name, d)
		}
		finish(t, other, spool.Outcome{Answered: true})
		f.Ended(first)
		f.wait(t, first.Entry)
		if d := f.traced(t, w, crash, "load_name"); d.Action != c.want {
			t.Errorf("%s: decision after the stack trace = %+v, want %v", name, d, c.want)
		}
		f.Ended(second)
		f.Ended(crash)
		f.Wait(t.Context())
	}
}

func TestDumpOfAnUnknownPodIsNoRepeat(t *testing.T) {
	f := newFixture(t)
	for range 4 {
		f.identity.errs = []error{identity.ErrUnavailable}
		w, crash := f.begin(t)
		f.Decide(t.Context(), crash)
		if d := f.traced(t, w, crash, "load_name"); d.Action != capture.Keep {
			t.Errorf("decision after the stack trace = %+v, want Keep", d)
		}
		core, err := f.end(t, w, crash, spool.Outcome{}).OpenCore()
		must(t, err)
		core.Close()
	}
	if c := f.admitter.Counts(checkoutPod); c.Kept != 0 {
		t.Errorf("%+v: the dumps are counted when they are reported", c)
	}
}

func TestCrashWithoutStackTraceIsRecordedDuringItsCapture(t *testing.T) {
	f := newFixture(t)
	w, crash := f.begin(t)
	f.Decide(t.Context(), crash)
	for _, content := range []string{"", "{"} {
		if content != "" {
			must(t, w.WriteFile(spool.TraceFile, []byte(content)))
		}
		d := f.Traced(t.Context(), crash)
		f.session(crash.Entry).collecting.Wait()
		if d.Action != capture.Keep || len(f.recorded) != 1 {
			t.Errorf("%+v, recorded %q", d, f.recorded)
		}
	}
	f.end(t, w, crash, spool.Outcome{Answered: true})
	if len(f.recorded) != 1 {
		t.Errorf("recorded %q", f.recorded)
	}
}

// corepipe has found the stack traces, but its message was lost.
func TestStackTracesOfCorepipeAreUsedAfterTheCapture(t *testing.T) {
	f := newFixture(t)
	f.tracer.err = errors.New("the core is traced again")
	for i := range 3 {
		w, crash := f.begin(t)
		f.Decide(t.Context(), crash)
		b, err := json.Marshal(report("load_name"))
		must(t, err)
		must(t, w.WriteFile(spool.TraceFile, b))
		e := f.end(t, w, crash, spool.Outcome{Answered: true})
		o, err := e.Outcome()
		must(t, err)
		if repeated := i == 2; (o.Suppressed == spool.ReasonRepeated) != repeated || publish.LoadStacks(e) == nil {
			t.Errorf("crash %d: %+v", i, o)
		}
	}
}

func TestModulesOfTracedDumpsAreStored(t *testing.T) {
	f := newFixture(t)
	f.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: admission.Enabled}
	for range 3 {
		w, crash := f.begin(t)
		f.Decide(t.Context(), crash)
		f.open(t, crash)
		d := f.traced(t, w, crash, "load_name")
		f.end(t, w, crash, outcomeOf(d))
	}
	if len(f.stored) != 2 {
		t.Errorf("stored %+v, want those of two dumps, and not those of the repeat", f.stored)
	}
}
