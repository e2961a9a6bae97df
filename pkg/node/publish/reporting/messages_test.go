// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"debug/elf"
	"fmt"
	"strings"
	"testing"
	"testing/quick"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/test/required"
)

// A truncated command would fail or have another effect. The download needs no plugin, so its
// command comes before the others.
func TestLongCommandIsOmitted(t *testing.T) {
	r, events := newReporter()
	c := newTestCrash()
	whole := "kubectl get --raw /apis/coredump.example.io/v1alpha1/namespaces/shop/coredumps/%[1]s/proxy > coredump.tar.gz"
	for _, n := range []int{60, 260, 310, 350} {
		c.Container.Pod = strings.Repeat("n", n)
		c.Container.PodUID = fmt.Sprint(n)
		c.Meta.Exe = strings.Repeat("e", 128)
		r.CaptureEnded(t.Context(), c, admission.Counts{})
		note := events.take()[0].note
		fits := strings.HasSuffix(note, fmt.Sprintf(whole, c.Name()))
		if fits != (n < 300) || !fits && (strings.Contains(note, "kubectl get") || strings.HasSuffix(note, "...")) {
			t.Errorf("with a pod name of %d bytes: %s", n, note)
		}
	}
}

func TestUntrustedStringsAreTruncatedAndPrintable(t *testing.T) {
	suppressedTotal.Delete(map[string]string{"namespace": "n", "reason": "other"})
	long := strings.Repeat("\x1b]0;\n\u202e", 1000)
	c := &publish.Crash{
		Entry: "e", Meta: &spool.Meta{Exe: long, Mode: long},
		Container: identity.Container{Namespace: "n", Pod: "p", Container: long, Verified: true},
		Outcome:   &spool.Outcome{Size: -1, PromisedSize: 1, Truncated: spool.Reason(long), Error: long},
	}
	c.Container.Annotations = map[string]string{podcopy.Annotation: long}
	c.Copy = &podcopy.Result{Path: long, Reason: long[:10], Problem: long}
	r, events := newReporter()
	r.CaptureEnded(t.Context(), c, admission.Counts{Since: start})
	c.Outcome.Suppressed = spool.Reason(long)
	r.CaptureEnded(t.Context(), c, admission.Counts{Since: start})
	r.SettingsRefused(t.Context(), long)
	got := events.take()
	if len(got) != 5 {
		t.Errorf("%d Events", len(got))
	}
	for _, e := range got {
		if len(e.note) >= 1024 || !isPrintable(e.note) {
			t.Errorf("%d bytes: %q", len(e.note), e.note)
		}
	}
	if value(t, `suppressed_total{namespace="n",reason="other"}`) != 1 {
		t.Error("an unknown reason is not counted as other")
	}
}

// Not a fuzz target: building client-go for fuzzing takes many minutes.
func TestNotesAreShortAndPrintable(t *testing.T) {
	required.NotQuick(t, "is slow")
	holds := func(ns, container, pod, exe, function, reason string, size int64, times uint8) bool {
		for _, s := range []*string{&ns, &container, &pod, &exe, &function, &reason} {
			*s = strings.Repeat(*s, int(times)) // package quick generates short strings
		}
		c := &publish.Crash{
			Meta:      &spool.Meta{Exe: exe, Signal: corefile.SIGBUS},
			Container: identity.Container{Namespace: ns, Pod: pod, Container: container, Verified: true},
			Outcome:   &spool.Outcome{Size: size, PromisedSize: size, Truncated: spool.Reason(reason), Suppressed: spool.Reason(reason)},
			Trace: &stacktrace.Report{
				Crash:  corefile.CrashInfo{Class: elf.ELFCLASS64, Signal: corefile.SIGBUS},
				First:  &stacktrace.FirstError{Signal: corefile.SIGBUS, Code: 2, MappedFile: exe},
				Stacks: []stacktrace.Stack{{Frames: []stacktrace.Frame{{Function: function}}}},
			},
		}
		for _, s := range []string{captured(c), truncated(c), suppressed(c, admission.Counts{Since: start})} {
			if len(s) > maxNote || !isPrintable(s) {
				return false
			}
		}
		return true
	}
	if err := quick.Check(holds, &quick.Config{MaxCount: 2000}); err != nil {
		t.Error(err)
	}
}

func TestEventBeginsWithTheError(t *testing.T) {
	c := newTestCrash()
	c.Trace = &stacktrace.Report{
		Crash:  corefile.CrashInfo{Class: elf.ELFCLASS64}.With(corefile.Siginfo{Signal: corefile.SIGSEGV, Code: corefile.SIKernel}),
		Stacks: []stacktrace.Stack{{Frames: []stacktrace.Frame{{Function: "abort"}, {Function: "__cxa_throw"}, {Function: "greet"}}}},
	}
	if got, want := captured(c), "uncaught C++ exception in greet (container app): "; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want the beginning %q", got, want)
	}
}

func isPrintable(s string) bool {
	return strings.IndexFunc(s, func(r rune) bool { return r < ' ' || r > '~' }) < 0
}

func TestEventOfSnapshotBeginsWithTheHang(t *testing.T) {
	r, events := newReporter()
	c := newTestCrash()
	c.Meta.Snapshot = true
	c.Trace = &stacktrace.Report{Deadlock: []int64{2}, Stacks: []stacktrace.Stack{
		{Count: 1, IDs: []int64{1}, Frames: []stacktrace.Frame{{Function: "main", File: "bank.cc", Line: 64}}},
		{Count: 1, IDs: []int64{2}, Frames: []stacktrace.Frame{{Function: "transfer", File: "bank.cc", Line: 31}}},
	}}
	r.CaptureEnded(t.Context(), c, admission.Counts{})
	const want = "Deadlock in transfer (bank.cc:31). Snapshot of /app/server "
	if note := events.take()[0].note; !strings.HasPrefix(note, want) {
		t.Errorf("the Event is %q, must begin with %q", note, want)
	}
}

func TestRefusalSaysWhatBecomesOfTheFile(t *testing.T) {
	const retry = "While the pod runs, the node tries again"
	const stays = ". It stays there, and is lost when its pod ends. "
	const hourly = " reached its hourly limit" // package explain recognizes such a refusal by these words
	for _, test := range []struct {
		reason      spool.Reason
		replaceable bool
		want        string
	}{
		{spool.ReasonRepeated, true, hourly + " for heap dumps of a crash loop" + stays + retry + ", but can remove the file if it also refuses the dump of a later run. Rename the file to prevent that."},
		{spool.ReasonRateLimit, false, hourly + stays + retry + "."},
		{spool.ReasonWriteError, false, retry + "."},
		{spool.ReasonDamaged, false, "the compressed data is damaged" + stays + "Remove it, or touch it to try again."},
	} {
		r, events := newReporter()
		c := newTestCrash()
		c.Meta.Collected = &spool.Collected{Volume: "dumps", File: "a.heapsnapshot", Format: "heapsnapshot"}
		c.Outcome = &spool.Outcome{Suppressed: test.reason}
		r.FileRefused(t.Context(), c, test.replaceable)
		if got := events.take(); len(got) != 1 || !strings.HasSuffix(got[0].note, test.want) {
			t.Errorf("the Events for %s are %+v, want one that ends with %q", test.reason, got, test.want)
		}
	}
}
