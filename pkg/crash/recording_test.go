// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/kerneltest"
)

var update = flag.Bool("update", false, "build and crash the programs in testdata/bugs")

const recordingFile = "testdata/bugs"

// recording is a crash of a version of a program in testdata/bugs.
type recording struct {
	// Bug is the file name of the program and the argument that selects the bug.
	Bug     string
	Version string
	// Names is "lines" if the program had debug information, "symbols" if it only had function
	// names, or "none" if it was stripped.
	Names string
	Crash *v1alpha1.PodCrash
}

// program is a program in testdata/bugs.
type program struct {
	file string
	// bugs contains the arguments that select a bug.
	bugs []string
	// versions contains the compiler or interpreter of each version. callers and renamed are also
	// scripts that change the source.
	versions map[string]string
	// lines and strip are the flags for debug information, and for no names. Scripts have none.
	lines, strip string
}

var programs = []program{
	{"shop.c", []string{"items", "coupon", "price", "owner", "free", "ratings", "list", "timeout", "sender"}, map[string]string{
		"release": "gcc -O2", "debug": "gcc -O0", "callers": "gcc -O2", "renamed": "gcc -O1", "compiler": "clang -O3",
	}, "-g", "-s"},
	{"shop.cc", []string{"stock", "unknown", "offers", "items"}, map[string]string{
		"release": "g++ -O2", "debug": "g++ -O0", "callers": "g++ -O2", "renamed": "g++ -O1", "compiler": "clang++ -O3",
	}, "-g", "-s"},
	{"shop.rs", []string{"user", "order", "ids"}, map[string]string{
		"release": "rustc -Cpanic=abort -O", "debug": "rustc -Cpanic=abort", "callers": "rustc -Cpanic=abort -O",
		"renamed": "rustc -Cpanic=abort -Copt-level=1", "compiler": "rustc +nightly -Cpanic=abort -Copt-level=3",
	}, "-g", "-Cstrip=symbols"},
	{"shop.go", []string{"save", "render", "port", "log"}, map[string]string{
		"release": "go build", "debug": "go build -gcflags=-N -gcflags=-l", "callers": "go build",
		"renamed": "go build -gcflags=-l", "compiler": "env GOTOOLCHAIN=go1.27.1 go build",
	}, "", ""},
	{"shop.py", []string{"mail", "stock"}, map[string]string{
		"release": "/usr/bin/python3", "callers": "/usr/bin/python3", "renamed": "/usr/bin/python3",
		"compiler": "$COREDUMP_RUNTIMES/node24-python3.14/bin/python3",
	}, "", ""},
	{"shop.js", []string{"mail", "stock"}, map[string]string{
		"release": "node", "callers": "node", "renamed": "node", "compiler": "$COREDUMP_RUNTIMES/node24-python3.14/bin/node",
	}, "", ""},
}

// TestRecord writes the recordings. It needs gcc, clang, two versions of Rust, and micromamba. Run
//
//	. hack/test-env.sh
//	go test ./pkg/crash -run TestRecord -update
func TestRecord(t *testing.T) {
	if !*update {
		t.Skip("only with -update")
	}
	var recordings []recording
	for _, p := range programs {
		for _, names := range []string{"lines", "symbols", "none"} {
			flag := map[string]string{"lines": p.lines, "none": p.strip}[names]
			if names != "lines" && p.lines == "" {
				continue
			}
			for _, version := range slices.Sorted(maps.Keys(p.versions)) {
				command := p.build(t, version, flag)
				for _, bug := range p.bugs {
					recordings = append(recordings, recording{p.file + " " + bug, version, names, record(t, append(command, bug))})
				}
			}
		}
	}
	stacktest.SaveRecording(t, recordingFile, recordings)
}

// build compiles a version of a program, and returns the command that runs it.
func (p *program) build(t *testing.T, version, flag string) (command []string) {
	t.Helper()
	dir := t.TempDir()
	source := filepath.Join(dir, p.file)
	script := filepath.Join("testdata/bugs", version+".sed")
	if _, err := os.Stat(script); err != nil {
		script = "/dev/null"
	}
	stacktest.Run(t, "sh", "-c", `sed -E -f "$0" "$1" >"$2"`, script, filepath.Join("testdata/bugs", p.file), source)
	args := strings.Fields(os.ExpandEnv(p.versions[version]))
	if len(args) == 1 { // an interpreter
		return append(args, source)
	}
	if flag != "" {
		args = append(args, flag)
	}
	executable := filepath.Join(dir, "shop")
	stacktest.Run(t, args[0], append(args[1:], "-o", executable, source)...)
	return []string{executable}
}

// record crashes a program, and returns the parts of its PodCrash that identify the bug.
func record(t *testing.T, command []string) *v1alpha1.PodCrash {
	t.Helper()
	core := kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, command...)
	r, err := tracer.Trace(stacktest.Files(t, core))
	if err != nil {
		t.Fatal(err)
	}
	os.Remove(core)
	r.MakePrintable()
	s := crash.Summary(r.Crash, r)
	c := &v1alpha1.PodCrash{}
	c.Spec.Process.Executable = "/app/" + filepath.Base(r.Crash.Executable)
	c.Spec.Process.SignalName = corefile.SignalName(int(r.Crash.Signal))
	c.Status.Summary = &v1alpha1.CrashSummary{Signature: s.Signature, BuildID: s.BuildID, Code: s.Code, Address: s.Address, Frames: s.Frames}
	dir := filepath.Dir(command[len(command)-2])
	for i := range s.Frames {
		f := &s.Frames[i]
		f.Module = strings.Replace(f.Module, dir, "/app", 1)
		f.File = strings.Replace(f.File, dir, "/src", 1)
	}
	return c
}
