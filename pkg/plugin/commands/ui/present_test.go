// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/plugin/clustertest"
)

func firstPage(c *clustertest.Cluster) string { return pageAt(c, "") }

// replay serves a recorded incident, and sets the clock of the pages to its time.
func replay(c *clustertest.Cluster, name string) *clustertest.Incident {
	incident := c.Replay(name)
	c.Elapsed = incident.Time.Sub(clustertest.Now)
	return incident
}

func activeGroup(c *clustertest.Cluster, deployment string) {
	g := c.Group(deployment+"-0123456789", "open", 3, time.Minute-c.Elapsed)
	g.Spec.Workload = "deployment/" + deployment
	g.Status.Versions = nil
}

func TestFirstPageBeginsWithWhatFailsNow(t *testing.T) {
	c := clustertest.New(t, Command)
	replay(c, "edited-database")
	activeGroup(c, "billing")
	page := firstPage(c)
	rest := page
	for _, text := range []string{
		"3 of 4 workloads in shop fail now", ">statefulset/warehouse</b>", "These fail to reach it", "in &lt;module&gt;", ">Recent<",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			t.Fatalf("the page lacks %q at its place:\n%s", text, page)
		}
	}
}

func TestSectionRecentOmitsAWorkloadThatHasRecovered(t *testing.T) {
	c := clustertest.New(t, Command)
	replay(c, "over")
	activeGroup(c, "cart")
	c.Groups[0].Status.LastTime.Time = clustertest.Now.Add(c.Elapsed - 5*time.Minute)
	if page := firstPage(c); strings.Contains(page, ">Recent<") || !strings.Contains(page, "cart-0123456789") {
		t.Errorf("the page must have the group in another section than Recent:\n%s", page)
	}
	c.Denied["pods"] = true
	if page := firstPage(c); !strings.Contains(page, ">Recent<") || !strings.Contains(page, "What fails now is unknown") {
		t.Errorf("without the pods, the page must say so, and keep the section Recent:\n%s", page)
	}
}

func TestSectionRecentHasARecentCrashOfAWorkloadThatLooksHealthy(t *testing.T) {
	c := clustertest.New(t, Command)
	incident := replay(c, "over")
	activeGroup(c, "cart")
	c.Groups[0].Status.LastTime.Time = incident.Time.Add(-18 * time.Second)
	if page := firstPage(c); !strings.Contains(page, ">Recent<") {
		t.Errorf("the page must have the group in the section Recent:\n%s", page)
	}
}

func TestOverviewShowsNoRecoveryFromALaterCrash(t *testing.T) {
	c := clustertest.New(t, Command)
	incident := replay(c, "over")
	activeGroup(c, "cart")
	g := &c.Groups[0]
	g.Status.LastTime.Time = incident.Time.Add(-5 * time.Minute)
	p := dataOf(c, "shop").Present(t.Context(), c.Groups)
	if !p.Recovered(g) {
		t.Fatal("Recovered is false for a crash before the overview, want true")
	}
	g.Status.LastTime.Time = incident.Time.Add(time.Minute)
	c.Elapsed += 10 * time.Minute
	if p.Recovered(g) {
		t.Error("Recovered is true for a crash after the overview, want false")
	}
}

func TestOverviewWaitsForAllPagesOfASlowList(t *testing.T) {
	const parts, each = 10, 19 * time.Second
	c := clustertest.New(t, Command)
	pod := c.Pod("cache", time.Hour, false)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/pods") {
			return false
		}
		list := &corev1.PodList{Continue: r.FormValue("continue") + "x"}
		if len(list.Continue) == parts {
			list = &corev1.PodList{Items: []corev1.Pod{*pod}}
		}
		clustertest.Reply(w, list)
		return true
	}
	var page string
	took := c.Slowly(t, clustertest.Delay(each, "/pods"), func(*testing.T) { page = firstPage(c) })
	if took != parts*each || cards(page) != "pod/cache" {
		t.Errorf("the page takes %v, want %v and the card of the last pod:\n%s", took, parts*each, page)
	}
}

func TestFirstPageShowsAFailureOnce(t *testing.T) {
	c := clustertest.New(t, Command)
	replay(c, "edited-database")
	activeGroup(c, "billing")
	c.Groups[0].Status.Frames = nil
	c.Groups[0].Status.Text = "exit code 1: connection refused"
	if page := firstPage(c); strings.Contains(page, ">Recent<") || strings.Count(page, "billing-0123456789") != 1 {
		t.Errorf("the overview must lead to the group, and no row may repeat it:\n%s", page)
	}
	for name, text := range map[string]string{"billing-plain": "exit code 1", "billing-memory": "out of memory"} {
		other := c.Groups[0].DeepCopy()
		other.Name = name
		other.Status.Text = text
		c.Groups = append(c.Groups, *other)
	}
	overview, rows, _ := strings.Cut(firstPage(c), ">Recent<")
	for name, fails := range map[string]bool{"billing-0123456789": true, "billing-plain": false, "billing-memory": false} {
		if strings.Contains(overview, name) != fails || strings.Contains(rows, name) == fails {
			t.Errorf("want the group %s in the overview: %t, and otherwise in a row:\n%s%s", name, fails, overview, rows)
		}
	}
}

func TestFirstPageShowsTheCallerOfAHelperOnce(t *testing.T) {
	c := clustertest.New(t, Command)
	lines := []string{
		"Traceback (most recent call last):", `  File "/app/pay.py", line 30, in <module>`,
		`  File "/app/pay.py", line 18, in load_rates`, `  File "/app/pay.py", line 4, in insist`, "ValueError: no rates",
	}
	end := c.Restarted(time.Minute, lines...).LastTerminationState.Terminated
	prefix := "\n" + end.FinishedAt.Format(time.RFC3339) + " stderr "
	trace := lastwords.Trace([]byte(prefix+strings.Join(lines, prefix)), end.FinishedAt.Time)
	trace.Frames[0].Role = string(v1alpha1.FrameHelper)
	record := clustertest.Death{Code: end.ExitCode, Trace: trace}.Record(c.Exit("pay-0", time.Minute, ""))
	page := firstPage(c)
	if strings.Contains(page, "insist") || strings.Contains(page, ">Recent<") || strings.Count(page, crashgroup.Name(record)) != 1 {
		t.Errorf("the overview must blame load_rates and lead to its group, and no row may repeat it:\n%s", page)
	}
}
