// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace/logtrace"
	"example.io/coredump/test/corpus"
	"example.io/coredump/test/required"
)

// Package podcontext tests the logs of real programs.

func traceOf(log string) *logtrace.Trace {
	var f logtrace.Finder
	for line := range strings.SplitSeq(log, "\n") {
		f.Add(1, []byte(line), logtrace.Window)
	}
	return f.Trace()
}

func exit(code int32, reason, log string) *v1alpha1.PodCrash {
	c := &v1alpha1.PodCrash{}
	c.Spec.ContainerName = "app"
	c.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: code, Reason: reason}
	crash.SetExit(c, traceOf(log))
	return c
}

const (
	python   = "Traceback (most recent call last):\n  File \"/app/main.py\", line 1, in <module>\n"
	keyError = python + "  File \"/app/mail.py\", line 18, in render\nKeyError: 1"
	rubyBug  = "a.rb:4: [BUG] Segmentation fault at 0x8\n-- Ruby level backtrace information --\na.rb:7:in `<main>'\na.rb:4:in `total'\na.rb:4:in `[]'"
	dotNet   = "Unhandled exception. System.FormatException: a\n   at System.Int32.Parse(String s)\n   at Cart.Total() in /Cart.cs:line 4"
)

func TestExitSaysWhatEndedTheContainer(t *testing.T) {
	const exception = "KeyError in render (mail.py:18), called from <module> (main.py:1)"
	for _, test := range []struct {
		crash *v1alpha1.PodCrash
		kind  v1alpha1.ErrorKind
		text  string
	}{
		{exit(3, "Error", ""), v1alpha1.ErrorExit, "exit code 3"},
		{exit(137, "Error", keyError), v1alpha1.ErrorExit, "exit code 137"},
		{exit(143, "OOMKilled", keyError), v1alpha1.ErrorExit, "exit code 143"},
		{exit(137, "OOMKilled", keyError), v1alpha1.ErrorOutOfMemory, "out of memory"},
		{exit(1, "OOMKilled", keyError), v1alpha1.ErrorUncaught, exception},
	} {
		stored := test.crash.Status.Summary
		released := *stored // as the API server of release 21d51f4 returns it
		released.ErrorKind = ""
		for _, s := range []*v1alpha1.CrashSummary{stored, &released} {
			if kind, text := crash.KindOf("", s), text.Sentence("", s); kind != test.kind || text != test.text || s.Text != text {
				t.Errorf("the summary is %s: %q, stored as %q, want %s: %q", kind, text, s.Text, test.kind, test.text)
			}
		}
	}
}

func TestGroupsOfLogTraces(t *testing.T) {
	const gem = "/usr/local/bundle/gems/json-2.9.1/lib/json.rb:3:in 'JSON.parse': a (ParserError)\n"
	rust := func(place string) string { return "thread 'main' panicked at " + place + ":1:" }
	ruby := func(function string) string {
		return gem + "\tfrom a.rb:2:in '" + function + "'\n\tfrom a.rb:9:in '<main>'"
	}
	cycle := func(a, b string) string {
		return python + strings.Repeat("  File \"a.py\", line 2, in "+a+"\n  File \"a.py\", line 3, in "+b+"\n", 50) + "RecursionError"
	}
	lambda := func(n string) string {
		return strings.Replace(dotNet, "Total", "<>c__DisplayClass"+n+"_0.<Total>b__"+n, 1)
	}
	for name, test := range map[string]struct {
		a, b string
		same bool
	}{
		"other line":            {keyError, strings.Replace(keyError, "18", "20", 1), true},
		"other type":            {keyError, strings.Replace(keyError, "KeyError", "TypeError", 1), false},
		"other function":        {keyError, strings.Replace(keyError, "render", "send", 1), false},
		"full heap":             {python + "MemoryError", strings.Replace(keyError, "KeyError", "MemoryError", 1), true},
		"recursion":             {cycle("even", "odd"), cycle("odd", "even"), true},
		"line of Rust":          {rust("src/cart/mod.rs:5"), rust("src/cart/mod.rs:9"), true},
		"module of Rust":        {rust("src/cart/mod.rs:5"), rust("src/mail/mod.rs:5"), false},
		"caller of a gem":       {ruby("Cart#total"), ruby("Cart#add"), false},
		"block of Ruby":         {ruby("total"), ruby("block (2 levels) in Cart#total"), true},
		"number of a C# lambda": {lambda("1"), lambda("2"), true},
	} {
		a, b := exit(1, "", test.a), exit(1, "", test.b)
		if same := crash.GroupSignature(a) == crash.GroupSignature(b); same != test.same || a.Status.Summary.ErrorKind != v1alpha1.ErrorUncaught {
			t.Errorf("%s: %q and %q share a group: %t, want %t", name, a.Status.Summary.Text, b.Status.Summary.Text, same, test.same)
		}
	}
}

func TestSummaryOfAHugeTraceIsSmall(t *testing.T) {
	call := "  File \"" + strings.Repeat("<", 900) + "\", line 1, in " + strings.Repeat("<", 900) + "\n"
	data, err := json.Marshal(exit(1, "", python+strings.Repeat(call, 1000)+"KeyError").Status.Summary)
	if err != nil || len(data) > 16<<10 {
		t.Errorf("the summary has %d bytes and the error %v, want at most 16 KiB", len(data), err)
	}
}

func TestLogExplainsOnlyCoresOfDotNetAndRuby(t *testing.T) {
	latest, err := corpus.ReadStacks("../../test/corpus/testdata/latest.jsonl")
	required.NoError(t, err)
	cores, err := corpus.ReadStacks("../../test/corpus/testdata/without-log.jsonl")
	required.NoError(t, err)
	texts := map[string]string{
		"dotnet": "System.FormatException in Cart.Total (Cart.cs:4)",
		"ruby":   "invalid memory access in total (a.rb:4), called from <main> (a.rb:7)",
	}
	cores = append(cores, slices.DeleteFunc(latest, func(c v1alpha1.PodCrash) bool { return texts[c.Labels["scenario"]] != "" })...)
	for i := range cores {
		c := &cores[i]
		scenario := c.Labels["scenario"]
		want := texts[scenario]
		if needs := crash.NeedsLogTrace(c.Status.Summary, nil); needs != (want != "") {
			t.Errorf("%v needs the log: %t, want %t", c.Labels, needs, !needs)
		}
		if want == "" {
			continue
		}
		crash.SetGroup(c)
		before := crash.GroupSignature(c)
		crash.AddLogTrace(c, nil, traceOf(map[string]string{"dotnet": dotNet, "ruby": rubyBug}[scenario]))
		if got := text.Sentence(c.Spec.Process.SignalName, c.Status.Summary); got != want || !slices.Contains(crash.Group(c).EarlierSignatures, before) {
			t.Errorf("%v is %q in the group %+v, want %q after the group %s", c.Labels, got, crash.Group(c), want, before)
		}
	}
}
