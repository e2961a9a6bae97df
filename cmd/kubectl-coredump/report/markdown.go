// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/inquiry"
)

// ticket writes Markdown. It writes all data of pods as code, in which neither markup nor mentions
// apply. Times are absolute, because a ticket is read later.
type ticket struct {
	io.Writer
	*explain.Explanation
	namespace string
}

func (t ticket) crash(c *v1alpha1.PodCrash) {
	t.begin()
	t.field("Pod", c.Spec.PodName)
	t.field("Container", c.Spec.ContainerName)
	t.field("Image", c.Spec.Image)
	t.field("Node", c.Spec.NodeName)
	t.field("Time", c.Spec.Process.Time.UTC().Format(time.RFC3339))
	t.field("Group", c.Status.Group)
	t.end(cmp.Or(c.Name, c.Spec.PodName))
}

// run writes the explanation of a run without a record. name is the argument of the command.
func (t ticket) run(r *inquiry.Run, name string) {
	if r.Record != nil {
		t.crash(r.Record)
	} else {
		t.begin()
		t.end(name)
	}
	t.block("Record", r.Missing...)
}

func (t ticket) group(g *v1alpha1.CrashGroup) {
	s := &g.Status
	t.begin()
	t.field("Crashes", fmt.Sprint(s.Count))
	t.field("First crash", s.FirstTime.UTC().Format(time.RFC3339))
	t.field("Last crash", s.LastTime.UTC().Format(time.RFC3339))
	var versions []string
	for i := range s.Versions {
		versions = append(versions, crashgroup.NameOf(s, &s.Versions[i]))
	}
	t.field("Versions", strings.Join(slices.Compact(versions), ", "))
	t.field("New in", crashgroup.NewIn(s))
	t.field("Ended with", crashgroup.EndedWith(s))
	if c := t.Change; c != nil {
		t.field("Changed", c.Summary)
		fmt.Fprint(t, cli.Enclose("- Commit: <", c.CommitURL, ">\n"))
	}
	t.field("To roll back", crashgroup.UndoCommand(g, ""))
	t.end(cluster.GroupPrefix + g.Name)
}

func (t ticket) begin() {
	fmt.Fprintf(t, "# %s\n\n", code(cmp.Or(t.Title, t.Subject)))
	t.field("Namespace", t.namespace)
	t.field("Workload", t.Subject)
}

// end writes the sections of the explanation. name is the argument of the command info.
func (t ticket) end(name string) {
	t.field("Ended", t.SinceStart)
	t.field("Hang", t.Hang)
	t.field("Core", t.Core)
	t.field("Symbols", t.Symbols)
	t.field("Note about the log", t.Log.Note)
	t.block("Notes", t.Notes...)
	t.block("Log", t.Log.Lines()...)
	for _, s := range t.Stacks {
		lines := crash.FormatFrames(slices.Concat(s.Reporting, s.Frames))
		if t.Hang != "" { // it names the threads
			lines = slices.Insert(lines, 0, s.Title+":")
		}
		t.block("Stack", lines...)
	}
	t.block("End of the log", t.Log.Short().End...)
	t.block("Memory", t.Memory.Lines()...)
	next := slices.Clone(t.Advice)
	if sentence := t.Next.Sentence("-n " + t.namespace); sentence != "" {
		next = append(next, sentence)
	}
	t.block("Next step", next...)
	t.block("Details", "kubectl coredump info "+name+" -n "+t.namespace)
}

func (t ticket) field(name, value string) {
	if value != "" {
		fmt.Fprintf(t, "- %s: %s\n", name, code(value))
	}
}

// block writes a section, unless it is empty. Unlike a fence, an indentation cannot be ended by its
// content.
func (t ticket) block(heading string, lines ...string) {
	if len(lines) > 0 {
		fmt.Fprintf(t, "\n## %s\n\n", heading)
	}
	for _, line := range lines {
		fmt.Fprintln(t, "    "+cli.Line(line))
	}
}

func code(text string) string { return "`" + strings.ReplaceAll(cli.Change(text), "`", "'") + "`" }
