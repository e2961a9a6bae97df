// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// secretLog returns what a program in testdata/secrets has printed with Go 1.26, Java 17, .NET 10,
// Node.js 20, Python 3.11, Ruby 4.0 or Rust 1.95.
func secretLog(t *testing.T, name string) string {
	t.Helper()
	log, err := os.ReadFile("testdata/secrets/" + name + ".log")
	if err != nil {
		t.Fatal(err)
	}
	return string(log)
}

// secret matches the marks of the programs, their card numbers, and encoded source code.
var secret = regexp.MustCompile(`MK\w+|41111111|55000055|base64`)

func TestTracesOfRealProgramsHaveNoSecrets(t *testing.T) {
	for name, want := range map[string]string{
		"dotnet":        "System.FormatException, Shop.Run /tmp/secrets/dotnet.cs:3",
		"golang":        "Go panic, main.run ",
		"Java":          "java.lang.IllegalStateException, Java.run Java.java:3, Java.main Java.java:8",
		"node_data_url": "TypeError, Timeout.run <data URL>:1",
		// The names of files and functions belong to a frame, although this program marks them.
		"node_query":            "Error, Module.run /tmp/MKnodefile.mjs:1, h.MKnodekey ",
		"node_thrown":           " /app/a.js:1",
		"node_urls":             "run https://example.com/a.js:1, run /app/b.js:1, run /app/c.js:1, run <data URL>:1",
		"python":                "ValueError, run https://example.com/a.py:1",
		"ruby":                  "KeyError, Object#run /app/a.rb:1",
		"rust_after_panic":      "rust_after_panic::main ./rust_after_panic.rs:10",
		"rust_after_panic_full": "rust_after_panic::main /tmp/secrets/rust_after_panic.rs:10",
		"rust_thread":           "Rust panic",
	} {
		trace := find(secretLog(t, name))
		if trace == nil {
			t.Errorf("%s: found no trace, want one with %q", name, want)
			continue
		}
		parts := []string{trace.Error}
		for _, f := range trace.Frames {
			parts = append(parts, fmt.Sprintf("%s %s:%d", f.Function, f.File, f.Line))
		}
		got := strings.Join(parts, ", ")
		if before, after, ok := strings.Cut(got, want); !ok || secret.MatchString(before+after) {
			t.Errorf("%s: found %q, want a trace with %q and without secrets", name, got, want)
		}
	}
}

func TestLinesAfterRustBacktraceDoNotChangeIt(t *testing.T) {
	for name, calls := range map[string]int{"rust_after_panic": 3, "rust_after_panic_full": 34} {
		log, _, _ := strings.Cut(secretLog(t, name), "unsent payments")
		want := find(log)
		if len(want.Frames) != calls {
			t.Errorf("%s: found %d frames, want all %d calls", name, len(want.Frames), calls)
		}
		for _, line := range []string{fmt.Sprintf("%4d: MKtable", calls), "    99: 0x1 - MKmap", "    at MKhost:5432"} {
			if got := find(log + line); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: the last frame after %q is %+v, want no change", name, line, got.Frames[len(got.Frames)-1])
			}
		}
	}
}

func TestLineOfAnotherThreadIsNoPartOfRustCall(t *testing.T) {
	log := secretLog(t, "rust_after_panic")
	for _, line := range []string{"login of MKuser\n", `{"token":"MKjson"}` + "\n", "token=MKvalue\n"} {
		for i := range log {
			if got := fmt.Sprintf("%+v", find(log[:i]+line+log[i:])); secret.MatchString(got) {
				t.Fatalf("found %s with %q at byte %d, want no secret", got, line, i)
			}
		}
	}
}
