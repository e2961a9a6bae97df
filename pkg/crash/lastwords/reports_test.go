// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

func TestReportedFailuresHaveTheirLineClassAndTrace(t *testing.T) {
	wanted := map[string]struct{ line, class, err, function string }{
		"verdaccio.address":  {line: "invalid address"},
		"rich.handled":       {line: "the ledger does not balance"},
		"prometheus.field":   {line: "field scrape_config not found", class: "invalid configuration"},
		"prometheus.missing": {line: "open missing.yml", class: "file not found"},
		"spring.placeholder": {"orders.queue", "missing setting", "java.lang.IllegalArgumentException", "Shop.main"},
		"spring.bean":        {"getenv", "", "java.lang.NullPointerException", "shop.Shop$Mailer.readHost"},
		"gunicorn.boot":      {"billing_plugin", "missing module", "ModuleNotFoundError", "<module>"},
		"uvicorn.startup":    {"ranking.json", "file not found", "FileNotFoundError", "load_model"},
	}
	for _, s := range readSamples(t, "reports") {
		want := wanted[s.Failure]
		w := OfExit(s.log, s.Exit, s.End)
		if w.Lines == nil || !strings.Contains(w.Lines[0], want.line) || w.Class.Text() != want.class {
			t.Errorf("%s: the words are %+v, want %q first, and the class %q", s.Failure, w, want.line, want.class)
		}
		trace := Trace(s.log, s.End)
		if trace == nil && want.err == "" {
			continue
		}
		isWanted := func(f stacktrace.Frame) bool { return f.Function == want.function }
		if trace == nil || !trace.Logged || trace.Error != want.err || !slices.ContainsFunc(trace.Frames, isWanted) {
			t.Errorf("%s: the trace is %+v, want the logged error %q in %q", s.Failure, trace, want.err, want.function)
		}
	}
}

func TestReportOfARuntimeHasItsReasonFirst(t *testing.T) {
	const java = "fatal error of Java: SIGSEGV"
	wanted := map[string]struct {
		line, err, function string
		long                bool
	}{
		"java-jni":      {"#  SIGSEGV (0xb)", java, "read_barcode", true},
		"java-cpp":      {"#  SIGSEGV (0xb)", java, "zx::Reader<int>::read", true},
		"java-unsafe":   {"#  SIGSEGV (0xb)", java, "Unsafe_PutLong", true},
		"java-stripped": {"#  SIGSEGV (0xb)", java, "", true},
		"java-heap":     {"Java heap space", "java.lang.OutOfMemoryError", "", false},
		"go-cgo":        {"SIGSEGV: segmentation violation", "SIGSEGV", "runtime.cgocall", false},
		"go-cgo-crash":  {"SIGSEGV: segmentation violation", "SIGSEGV", "runtime.cgocall", false},
		"erlang-badkey": {line: "{badkey,topic}"},
		"erlang-boot":   {line: "{undef,[{nosuch,run"},
		"erlang-halt":   {line: "queue store is corrupt"},
		"mariadb":       {line: "got signal 11", long: true},
		"redis":         {line: "crashed by signal: 11", long: true},
		"ruby":          {"[BUG] Segmentation fault", "invalid memory access", "[]", true},
	}
	for _, s := range readSamples(t, "runtimes") {
		want := wanted[s.Failure]
		all := []Words{OfExit(s.log, s.Exit, s.End)}
		if s.Exit == 139 { // it can also dump core
			all = append(all, Find(s.log, s.End))
		}
		for _, w := range all {
			if w.Lines == nil || !strings.Contains(w.Lines[0], want.line) || w.Class != "" || strings.Contains(w.Gist(), "PC=") {
				t.Errorf("%s: the words are %+v, want %q first, and neither a class nor registers", s.Failure, w, want.line)
			}
		}
		trace := cmp.Or(Trace(s.log, s.End), &logtrace.Trace{})
		if first := append(trace.Frames, stacktrace.Frame{})[0]; trace.Error != want.err || first.Function != want.function {
			t.Errorf("%s: the trace is %+v, want the error %q in %q", s.Failure, trace, want.err, want.function)
		}
		if got := EndsWithReport(s.log); got != want.long {
			t.Errorf("%s: EndsWithReport returns %t, want %t", s.Failure, got, want.long)
		}
	}
}

func TestAssertionOutranksTheSignalOfItsAbort(t *testing.T) {
	end := time.Now()
	for want, lines := range map[string][]string{
		"Assertion": {"app: scale.c:3: scale: Assertion `width > 0' failed.", "SIGABRT: abort", "PC=0x1 m=0 sigcode=1"},
		"SIGABRT":   {"SIGABRT: abort", "PC=0x1 m=0 sigcode=1"},
		"SIGSEGV":   {"ERROR thumbnail is invalid", "SIGSEGV: segmentation violation", "PC=0x1 m=0 sigcode=1"},
	} {
		prefix := "\n" + end.Format(time.RFC3339Nano) + " stderr "
		if w := OfExit([]byte(prefix+strings.Join(lines, prefix)), 2, end); w.Lines == nil || !strings.Contains(w.Lines[0], want) {
			t.Errorf("the words of %q are %q, want %s first", lines, w.Lines, want)
		}
	}
}

func TestOnlyTheOwnFatalSignalOfAProgramIsNamed(t *testing.T) {
	wanted := map[string]string{
		"own-mysql": "SIGSEGV", "own-mysql-abort": "SIGABRT", "own-ruby": "SIGILL",
		"own-valkey": "", "own-mongodb": "", // they continued as PID 1, and were killed
		"own-python": "", "own-gdb": "", // their reports are unknown, and they end with the signal
	}
	for _, s := range slices.Concat(readSamples(t, "signals"), readSamples(t, "other")) {
		if got := OfExit(s.log, s.Exit, s.End).Signal; got != wanted[s.Failure] {
			t.Errorf("%s: the signal is %q, want %q", s.Failure, got, wanted[s.Failure])
		}
	}
}

func TestScriptThatFailsAfterTheReportOfAChildHasNoSignal(t *testing.T) {
	end := time.Now()
	prefix := "\n" + end.Format(time.RFC3339Nano) + " stderr "
	for code, last := range map[int32]string{
		127: "/entry.sh: line 9: migrate: command not found",
		128: "fatal: not a git repository",
		255: "ssh: connect to host backup port 22: Connection refused",
	} {
		log := prefix + "12:00:00 UTC - mysqld got signal 11 ;" + prefix + last
		if got := OfExit([]byte(log), code, end).Signal; got != "" {
			t.Errorf("exit code %d after %q has the signal %s, want none", code, last, got)
		}
	}
}

func TestAnyHandlerCanReportItsFault(t *testing.T) {
	end := time.Now()
	prefix := "\n" + end.Format(time.RFC3339Nano) + " stderr "
	for lines, want := range map[string]string{
		"*** Caught signal (Segmentation fault) **\nstate saved":   "SIGSEGV",
		"*** Caught signal (Aborted) **":                           "SIGABRT",
		"critical Caught Bus error, suspect faulting address 0x0":  "SIGBUS",
		"Received signal 11 SEGV_MAPERR 000000000000":              "SIGSEGV",
		"[train-worker-0:12:0:12] Caught signal 11":                "SIGSEGV", // UCX
		"Got signal: 4 (Illegal instruction).":                     "SIGILL",
		"Got a SIGSEGV while executing native code.":               "SIGSEGV",
		"Program received signal SIGFPE: Floating-point exception": "SIGFPE", // Fortran
		"received SIGTERM\ncaught fatal signal 11\ncaught SIGABRT": "SIGSEGV",

		"Program received signal SIGSEGV, Segmentation fault.":                      "", // gdb
		`Thread 2 "app" received signal SIGABRT, Aborted.`:                          "",
		"signal 17 (SIGCHLD) received from 7\nworker process 7 exited on signal 11": "",
		"WARNING: [pool www] child 7 exited on signal 11 (SIGSEGV)":                 "",
		"[ERROR] Worker (pid:7) was sent SIGSEGV!":                                  "",
		"WARN exited: app (terminated by SIGSEGV; not expected)":                    "",
		"child 7 got signal 11":                                                     "",
		"received signal 15":                                                        "",
		"INFO Received segmentation request 17":                                     "",
		"ERROR got a segmentation mask of the wrong size":                           "",
		"received 11 messages":                                                      "",
		"the transaction got aborted":                                               "",
		"caught SIGSEGV\nFATAL: connection refused":                                 "",
	} {
		log := []byte(prefix + strings.ReplaceAll(lines, "\n", prefix))
		if got := OfExit(log, 1, end).Signal; got != want {
			t.Errorf("the signal of %q is %q, want %q", lines, got, want)
		}
		if got := OfExit(log, 0, end).Signal + OfExit(log, 1, end.Add(time.Minute)).Signal; got != "" {
			t.Errorf("a success or a much later exit after %q has the signal %s, want none", lines, got)
		}
	}
}
