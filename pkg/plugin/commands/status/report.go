// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/installed"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/safetext"
)

// verdict is the result of a check. The highest one is that of the installation.
type verdict int

const (
	ok verdict = iota
	starting
	// problem means that some crashes can still be stored and read.
	problem
	broken
)

var wording = [...]struct{ word, sentence string }{
	ok:       {"ok", "works."},
	starting: {"waits", "is starting. Try again in a minute."},
	problem:  {"FAILS", "has a problem."},
	broken:   {"FAILS", "does not work."},
}

// maxLine limits the bytes of a line. It exceeds a quote of triage.Part with the name of its pod.
const maxLine = 2300

// row is the result for one program. Its first line is the summary. Lines can contain any text, and
// empty ones are not printed.
type row struct {
	name    string
	verdict verdict
	lines   []string
}

// add appends lines, and raises the verdict to at least v.
func (r *row) add(v verdict, lines ...string) {
	r.verdict = max(r.verdict, v)
	r.lines = append(r.lines, lines...)
}

// note appends lines that do not change the verdict.
func (r *row) note(lines ...string) { r.add(ok, lines...) }

type report struct {
	namespace string
	rows      []row
	// footer follows the rows, and does not change the verdict. Empty lines are not printed.
	footer []string
}

func (r report) verdict() verdict {
	return slices.MaxFunc(r.rows, func(a, b row) int { return cmp.Compare(a.verdict, b.verdict) }).verdict
}

func (r report) print(w io.Writer) {
	fmt.Fprintln(w, "coredump in", cli.Line(r.namespace), wording[r.verdict()].sentence)
	for _, row := range r.rows {
		prefix := fmt.Sprintf("%-7s%-7s", row.name, wording[row.verdict].word)
		for _, line := range row.lines {
			printLine(w, prefix, line)
			prefix = strings.Repeat(" ", len(prefix))
		}
	}
	for _, line := range r.footer {
		printLine(w, "", line)
	}
}

func printLine(w io.Writer, prefix, line string) {
	fmt.Fprint(w, cli.Enclose(prefix, safetext.Short(strings.ReplaceAll(line, "\n", " "), maxLine), "\n"))
}

// admin returns a command of kubectl coredump admin for the same cluster.
func (in *installation) admin(command string) string {
	return "kubectl coredump admin " + command + in.App.ClusterFlags()
}

func (in *installation) ago(t time.Time) string { return duration.Words(in.now.Sub(t)) + " ago" }

// reinstall returns the advice for an object of the installation that does not exist.
func (in *installation) reinstall() string {
	if in.apiService != nil && len(installed.OfProgram(in.deployments, installed.APIServer)) == 0 {
		return see("the-namespace-was-deleted") // the APIService blocks the removal of the namespace
	}
	return "Repeat the installation."
}

func see(section string) string { return "See docs/runbook.md#" + section }
