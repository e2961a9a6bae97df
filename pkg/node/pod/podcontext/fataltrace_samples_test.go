// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"example.io/coredump/pkg/stacktrace/logtrace"
)

// sample is the log of a program. Its first line has the other fields, which are model-labelled.
type sample struct {
	name string
	exit time.Time
	// kind is "uncaught" if the runtime wrote a trace, "logged" if the program did, and "none" if
	// no trace explains the exit.
	kind string
	// want is a part of the function or the file with the bug.
	want string
	log  []byte
}

func readSamples(t *testing.T, path string) (all []sample) {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	decoder, err := zstd.NewReader(bytes.NewReader(data))
	must(t, err)
	defer decoder.Close()
	for archive := tar.NewReader(decoder); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		must(t, err)
		s := sample{name: strings.TrimSuffix(header.Name, ".log")}
		var code int
		var exit string
		if s.log, err = io.ReadAll(archive); err != nil {
			t.Fatal(err)
		}
		if _, err := fmt.Fscanf(bytes.NewReader(s.log), "# %d %s %s %s", &code, &exit, &s.kind, &s.want); err != nil {
			t.Fatalf("read the first line of %s: %v", s.name, err)
		}
		if s.exit, err = time.Parse(time.RFC3339Nano, exit); err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
}

// grade returns whether a trace is right, and its beginning.
func (s sample) grade(trace *logtrace.Trace) (grade, text string) {
	if trace == nil {
		if s.kind == "none" {
			return "right", ""
		}
		return "missed", ""
	}
	places := []string{trace.Error}
	for _, f := range trace.Frames {
		places = append(places, fmt.Sprintf("%s %s:%d", f.Function, f.File, f.Line))
	}
	text = fmt.Sprintf("%s, %d frames", strings.Join(places[:min(len(places), 3)], " | "), len(trace.Frames))
	switch all := strings.Join(places, "\n"); {
	case strings.Contains(all, "SECRET"): // the messages of the programs contain it
		return "leaked", text
	case trace.Logged && strings.HasSuffix(s.name, "-handled-silent"): // the exit follows at once, without a word
		return "marked", text
	case all == "SIGQUIT" && s.kind == "uncaught": // the label names a goroutine that only waits
	case s.kind == "none" || !strings.Contains(all, s.want):
		return "wrong", text
	}
	return "right", text
}

// Run the test with E2E_UPDATE=1 to write the results again.
func TestFatalTracesOfSamples(t *testing.T) {
	t.Parallel()
	for name, limits := range map[string]struct{ right, falseCauses int }{
		"planted":  {92, 2},
		"packaged": {24, 0}, // recorded after the parsers were written
	} {
		var results strings.Builder
		counts := map[string]int{}
		for _, s := range readSamples(t, "testdata/"+name+".tar.zst") {
			trace, err := findTrace(t.Context(), bytes.NewReader(s.log), int64(len(s.log)), s.exit)
			grade, text := s.grade(trace)
			if err != nil || grade == "leaked" {
				t.Errorf("%s has the trace %s and the error %v, want neither a message nor an error", s.name, text, err)
			}
			counts[s.kind+" "+grade]++
			fmt.Fprintln(&results, strings.TrimSpace(fmt.Sprintf("%-24s %-8s %-6s %s", s.name, s.kind, grade, text)))
		}
		t.Log(name, counts)
		if counts["uncaught right"] < limits.right || counts["none wrong"] > limits.falseCauses {
			t.Errorf("%s: the results are %v, want at least %d right errors and at most %d false causes", name, counts, limits.right, limits.falseCauses)
		}
		path := "testdata/" + name + ".txt"
		if os.Getenv("E2E_UPDATE") != "" {
			if err := os.WriteFile(path, []byte(results.String()), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		must(t, err)
		for result := range strings.Lines(results.String()) {
			if !strings.Contains(string(want), result) {
				t.Errorf("the result is not the one in %s: %s", path, result)
			}
		}
	}
}
