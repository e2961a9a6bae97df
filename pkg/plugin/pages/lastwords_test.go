// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/explain"
)

func TestPageBeginsWithTheLastWordsOfACrash(t *testing.T) {
	v := View{Base: "/", Now: time.Now()}
	c := &v1alpha1.PodCrash{}
	c.Spec.Process.Time = metav1.NewTime(v.Now)
	e := explain.OfCrashAt(c, now)
	e.Log.Words.Lines = []string{"PANIC: <no> file"}
	e.Log.Note = "This is another log."
	for _, page := range [][]byte{v.Crash(e, c, nil, nil), v.Group(e, &newCluster(bugs[0]).groups[0], nil, nil)} {
		contains(t, string(page), "</h1>", "log: </span><code>PANIC: &lt;no&gt; file</code>", e.Log.Note, "columns")
	}
	c.Spec.Process.Echo = true
	page := string(v.crashPage(c, nil, nil))
	if !strings.Contains(page, "This is an echo") || strings.Contains(page, "All crashes in") {
		t.Errorf("an echo must be marked, and have no group:\n%s", page)
	}
}

func TestPagesOfAnExitBeginWithItsErrorAndHaveNoEmptySection(t *testing.T) {
	g, crashes := newCluster(bugs[0]).find(t, "shop::Cart::total")
	c := &crashes[0]
	exit := &v1alpha1.ContainerExit{Code: 137, Ending: v1alpha1.EndingLivenessProbe}
	c.Spec.Process = v1alpha1.Process{Time: c.Spec.Process.Time, Exit: exit}
	crash.SetExit(c, nil)
	s := c.Status.Summary
	g.Spec.SignalName = ""
	g.Status = v1alpha1.CrashGroupStatus{
		Reason: s.Code, Title: s.Title, Frames: s.Frames, Count: 1, FirstTime: g.Status.LastTime, LastTime: g.Status.LastTime,
	}
	for _, page := range [][]byte{view.crashPage(c, nil, nil), view.groupPage(g, crashes[:1], nil)} {
		contains(t, string(page), "<h1>liveness probe failed</h1>", ",unready")
		for _, empty := range []string{">Stack", "Copy the stacks", ">Debug", ">Memory", "in common", ">Nodes", ">End of"} {
			if strings.Contains(string(page), empty) {
				t.Errorf("the page contains %q, want no section without content", empty)
			}
		}
	}
}

func TestLastLineThatIsNoCauseIsNotHighlighted(t *testing.T) {
	var e explain.Explanation
	e.Log.Text = []byte("listening")
	e.Log.Last = []string{"listening"}
	if page := string(view.Run(e, "shop", nil)); strings.Contains(page, `class="reason"`) || strings.Count(page, "listening") != 1 {
		t.Errorf("the line must appear once, at the end of the log:\n%s", page)
	}
}
