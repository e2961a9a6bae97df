// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package javascript

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language/languagetest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// TestFramesEqualErrorStack runs programs in testdata with all installed versions of Node.js.
func TestFramesEqualErrorStack(t *testing.T) {
	tests := map[string][]string{
		"sparkplug": {"--always-sparkplug", "steps.mjs"},
		"optimized": {"optimized.mjs"},
		"maglev":    {"--no-turbofan", "optimized.mjs"}, // the compiler of Node.js 24 that runs before Turbofan
	}
	required.Programs(t, "node")
	byVersion := map[string]string{}
	for _, node := range append(stacktest.Runtimes(t, "node"), "node") {
		byVersion[strings.TrimSpace(stacktest.Run(t, node, "-p", "process.versions.node"))] = node
	}
	for version, node := range byVersion {
		major, _, _ := strings.Cut(version, ".")
		for name, args := range tests {
			t.Run(version+"-"+name, func(t *testing.T) {
				p, output := crash(t, node, args...)
				var frames []string
				for _, s := range languagetest.Stacks(t, Language, p) {
					frames = append(frames, languagetest.Format(s.Frames)...)
				}
				compare(t, frames, output)
				languagetest.Record(t, "node-"+major+"-"+name, Language, p)
			})
		}
	}
}

// crash runs a program in testdata. It returns the crashed process, and the output of the program.
func crash(t *testing.T, node string, args ...string) (*stacktrace.Process, string) {
	t.Helper()
	// The recordings contain the path of the program.
	program := args[len(args)-1]
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	args = append([]string{node}, args...)
	args[len(args)-1] = filepath.Join(dir, program)
	core := kerneltest.Core(t, nil, args...)
	return stacktest.Open(t, core), kerneltest.Output(t, core)
}

// compare checks that the frames are those of the Error.stack in the output of a program. It
// ignores functions of Node.js, because some of them have no name in the heap, and functions of V8.
func compare(t *testing.T, results []string, output string) {
	t.Helper()
	isInternal := func(frame string) bool {
		return strings.Contains(frame, " node:") || strings.Contains(frame, " <anonymous>:")
	}
	line := regexp.MustCompile(`(?m)^    at (?:(.*?)(?: \[as .*\])? \()?(?:file://)?(.*?)(?::(\d+):\d+)?\)?$`)
	var got, want []string
	for _, m := range line.FindAllStringSubmatch(output, -1) {
		want = append(want, unqualified(fmt.Sprintf("%s %s:%s", cmp.Or(m[1], "<anonymous>"), m[2], m[3])))
	}
	for _, frame := range results {
		got = append(got, unqualified(frame))
	}
	got = slices.DeleteFunc(got, isInternal)
	want = slices.DeleteFunc(want, isInternal)
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"), output)
	}
}

// unqualified returns a frame in the form "name file:line" without "new" and the class.
func unqualified(frame string) string {
	i := strings.LastIndex(frame, " ")
	return frame[strings.LastIndexAny(frame[:i], " .")+1:]
}
