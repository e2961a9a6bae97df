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
	"example.io/coredump/pkg/plugin/crashlog"
)

// ticket writes Markdown. It writes all data of pods as code, in which neither markup nor mentions
// apply. Times are absolute, because a ticket is read later.
type ticket struct {
	io.Writer
	log crashlog.Log
}

func (t ticket) crash(c *v1alpha1.PodCrash) {
	title := crash.Reason(c)
	var stack []v1alpha1.CrashFrame
	if s := c.Status.Summary; s != nil {
		title = crash.Text(c.Spec.Process.SignalName, s)
		stack = s.Frames
	}
	t.begin(title, c.Namespace, c.Workload())
	t.field("Pod", c.Spec.PodName)
	t.field("Container", c.Spec.ContainerName)
	t.field("Image", c.Spec.Image)
	t.field("Node", c.Spec.NodeName)
	t.field("Time", c.Spec.Process.Time.UTC().Format(time.RFC3339))
	t.field("Group", c.Status.Group)
	t.end(stack, "kubectl coredump info "+c.Name+" -n "+c.Namespace)
}

func (t ticket) group(g *v1alpha1.CrashGroup) {
	s := &g.Status
	t.begin(crash.GroupText(g), g.Namespace, g.Spec.Workload)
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
	if c := crashgroup.ChangeOf(g); c != nil {
		t.field("Changed", c.Summary)
		fmt.Fprint(t, cli.Enclose("- Commit: <", c.CommitURL, ">\n"))
	}
	t.field("To roll back", crashgroup.UndoCommand(g))
	t.end(s.Frames, "kubectl coredump info group/"+g.Name+" -n "+g.Namespace)
}

func (t ticket) begin(title, namespace, workload string) {
	fmt.Fprintf(t, "# %s\n\n", code(cmp.Or(title, workload)))
	t.field("Namespace", namespace)
	t.field("Workload", workload)
}

func (t ticket) end(stack []v1alpha1.CrashFrame, command string) {
	t.field("Note about the log", t.log.Note)
	t.block("Log", t.log.Lines()...)
	if !crash.LacksStack(stack) {
		t.block("Stack", crash.FormatFrames(stack)...)
	}
	t.block("Details", command)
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
