// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// stage is the result of a command. It has failed if it has failures.
type stage struct {
	Name       string
	Start, End time.Time
	// CPU is the time of the processes for which the command has waited. Those of pods are missing.
	CPU time.Duration
	// Counts contains the numbers of tests and subtests by their result: pass, fail or skip.
	Counts map[string]int
	// Tests lacks the sequential subtests, because the time of their parent includes them.
	Tests    []test
	Failures []failure
	// Skipped is true if the command has said that this machine cannot run its tests.
	Skipped bool
}

type test struct {
	Name    string
	Seconds float64
}

type failure struct {
	// Name is a test, a package or the error of the command.
	Name  string
	Lines []string
}

// event is a line of "go test -json"; see "go doc test2json" and "go help buildjson".
type event struct {
	Action, Package, ImportPath, Test, Output, FailedBuild string
	Elapsed                                                float64
}

// name returns the package without the module, followed by a space and the test if there is one.
func (e event) name() string {
	name := strings.TrimSpace(cmp.Or(e.Package, e.ImportPath) + " " + e.Test)
	return strings.TrimPrefix(name, "example.io/coredump/")
}

// recorder finds the result of a stage in its output.
type recorder struct {
	stage
	// progress omits the output of the tests that pass. log gets all output.
	progress, log io.Writer
	// text is the output that is not from "go test".
	text []string
	// running contains the output of the builds, packages and tests that have not ended, by name.
	running  map[string][]byte
	parallel map[string]bool
	// untested contains the lines of NAME.untested; see the package comment.
	untested []string
}

func newRecorder(name string, progress, log io.Writer) *recorder {
	return &recorder{
		Name: name, Start: time.Now(), Counts: map[string]int{},
		progress: progress, log: log, running: map[string][]byte{}, parallel: map[string]bool{},
	}
}

var (
	// frame matches the lines that only name a test or a package, and its result.
	frame = regexp.MustCompile(`(?m)^(=== (RUN|PAUSE|CONT|NAME) .*| *--- FAIL: .*|PASS|FAIL(\t.*)?)\n`)
	// slowPass matches the result of a test that has needed at least ten seconds.
	slowPass = regexp.MustCompile(`^--- PASS: [^/]* \(\d\d`)
)

// read records a line of the output.
func (r *recorder) read(line string) {
	r.Skipped = r.Skipped || strings.Contains(line, "=== SKIPPED, NOT PASSED")
	var e event
	if json.Unmarshal([]byte(line), &e) != nil || e.Action == "" {
		fmt.Fprint(io.MultiWriter(r.progress, r.log), line)
		r.text = append(r.text, splitLines(line)...)
		return
	}
	name := e.name()
	switch e.Action {
	case "output", "build-output":
		r.running[name] = append(r.running[name], e.Output...)
		fmt.Fprint(r.log, e.Output)
		ofPackage := e.Test == "" && e.Output != "PASS\n"
		if ofPackage || slowPass.MatchString(e.Output) || strings.Contains(e.Output, "NOT PASSED") {
			fmt.Fprint(r.progress, e.Output)
		}
	case "pause":
		r.parallel[name] = true
	case "build-fail":
		r.fail(name, " does not compile")
	case "pass", "skip", "fail":
		if e.Test != "" {
			r.endTest(e)
		} else if e.Action == "fail" && e.FailedBuild == "" {
			r.failPackage(name)
		}
		delete(r.running, name)
	}
}

func (r *recorder) endTest(e event) {
	name := e.name()
	r.Counts[e.Action]++
	if !strings.Contains(e.Test, "/") || r.parallel[name] {
		r.Tests = append(r.Tests, test{name, e.Elapsed})
	}
	if e.Action == "skip" || strings.Contains(string(r.running[name]), "NOT TESTED") {
		parent, _, _ := strings.Cut(e.Test, "/")
		r.untested = append(r.untested, e.Package+" "+parent+"\n")
	}
	onlySubtests := r.hasFailure(name+"/") && r.message(name) == ""
	if e.Action == "fail" && !onlySubtests {
		r.fail(name, "")
	}
}

// failPackage records the tests that a timeout, a panic or a kill has ended. If no test has failed,
// the cause is in the output of the package.
func (r *recorder) failPackage(name string) {
	for _, test := range slices.Sorted(maps.Keys(r.running)) {
		if strings.HasPrefix(test, name+" ") && r.message(test) != "" {
			r.fail(test, " did not end")
		}
	}
	if !r.hasFailure(name + " ") {
		r.fail(name, "")
	}
}

func (r *recorder) hasFailure(prefix string) bool {
	return slices.ContainsFunc(r.Failures, func(f failure) bool { return strings.HasPrefix(f.Name, prefix) })
}

func (r *recorder) message(name string) string { return string(frame.ReplaceAll(r.running[name], nil)) }

// fail ends a build, a package or a test with a failure.
func (r *recorder) fail(name, how string) {
	message := r.message(name)
	delete(r.running, name)
	r.Failures = append(r.Failures, failure{name + how, splitLines(message)})
	fmt.Fprintf(r.progress, "--- FAIL: %s%s\n%s", name, how, message)
}

// end returns the result. err is the error of the command.
func (r *recorder) end(err error) stage {
	r.End = time.Now()
	if err != nil && len(r.Failures) == 0 {
		r.Failures = []failure{{err.Error(), r.text}}
	}
	return r.stage
}

func splitLines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}
