// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/plugin/explain"
)

func TestEachPageWithAnExplanationBeginsWithItsTimeline(t *testing.T) {
	c := newCluster(bugs[0])
	g, crashes := c.find(t, "shop::Cart::total")
	e := c.ExplainCrash(t.Context(), &crashes[0])
	e.Advice = []string{"Check the probe."}
	e.Timeline = &explain.Timeline{Heading: "The run, from its start", Lines: []explain.TimelineLine{
		{Kind: explain.CoreLine, Offset: "0:12", Text: "A child process also crashed: abort in parse<T>", Record: "child"},
		{Kind: explain.ErrorLine, Offset: "1:00", Text: "log: ERROR <b>cannot reach redis: Connection refused (3 times)"},
		{Kind: explain.StopLine, Offset: "11:20", Text: "kubelet: Liveness probe failed: HTTP probe failed with statuscode: 503"},
		{Kind: explain.EndLine, Text: "exit code 0"},
	}}
	const core = "A child process also crashed: abort in parse&lt;T&gt;"
	for kind, test := range map[string]struct {
		View
		core string
	}{
		"page":   {view, `<a href="/token/crash/shop/child">` + core + "</a>"},
		"report": {View{Now: now}, core + " <small>record child<"},
	} {
		for name, content := range map[string][]byte{
			"crash": test.Crash(e, &crashes[0], nil, nil), "group": test.Group(e, g, crashes, nil), "run": test.Run(e, "shop", nil),
		} {
			page := save(t, "timeline-"+name+"-"+kind+".html", content)
			contains(t, page, "<h1>", "The run, from its start", "0:12", test.core, "1:00", "<span>log: ERROR &lt;b&gt;cannot",
				`class="stop-line"`, "11:20", "statuscode: 503", `"offset"></span><span>exit code 0`, "Check the probe.", "Stack of")
			if test.Base == "" && strings.Contains(page, "<a ") {
				t.Errorf("the report of a %s has a link, want none", name)
			}
		}
	}
}
