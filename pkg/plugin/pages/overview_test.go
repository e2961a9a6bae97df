// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestFilterSelectsByProperty(t *testing.T) {
	groups := shop().groups
	for filter, want := range map[string]struct{ shown, hidden string }{
		"is:new":           {"score_average", "index::Segment::merge"},
		"is:active":        {"shop::Cart::total", "main.(*Account).Post"},
		"namespace:shop":   {"shop::Cart::total", "By namespace"},
		"namespace:sho":    {"No crash matches", "shop::Cart::total"},
		"is:new  checkout": {"shop::Cart::total", "tls::Session::resume"},
	} {
		page := string(groupsPage(groups, Snapshots{}, filter))
		if !strings.Contains(page, want.shown) || strings.Contains(page, want.hidden) {
			t.Errorf("the filter %q must show %q, and hide %q", filter, want.shown, want.hidden)
		}
	}
	contains(t, string(groupsPage(groups, Snapshots{}, "")), "By namespace", `filter=namespace%3Ashop">shop</a>: `, " active, 1 new")
}

func TestFilterFindsTheLogLineOfARow(t *testing.T) {
	groups := shop().groups
	g := &groups[0]
	v := view
	v.logLines = map[string]string{GroupPath(g.Namespace, g.Name): "no such table: vouchers"}
	contains(t, string(v.firstPage(v.assess(groups), Snapshots{}, "vouchers")), " in 1 group of ", g.Name)
}

func TestFirstDayShowsHours(t *testing.T) {
	groups := newCluster(bugs[0]).groups
	groups[0].Status.FirstTime.Time = now.Add(-150 * time.Minute)
	groups[0].Status.LastTime.Time = now.Add(-70 * time.Minute)
	const lastFourHours = `M80 29h3v1h-3zM84 15h3v15h-3zM88 15h3v15h-3zM92 29h3v1h-3z"`
	contains(t, save(t, "firstday.html", groupsPage(groups, Snapshots{}, "")), "24 hours", lastFourHours)
	groups[0].Status.FirstTime.Time = now.Add(-day)
	contains(t, string(groupsPage(groups, Snapshots{}, "")), "Last 14 days")
}

func TestFirstPageOmitsWhatAllRowsShare(t *testing.T) {
	groups := slices.Concat(newCluster(bugs[0]).groups, newCluster(bugs[0]).groups)
	expect := func(when, filter string, want bool) {
		t.Helper()
		page := string(groupsPage(groups, Snapshots{Items: snapshots(1)}, filter))
		for _, part := range []string{"<svg", "Since yesterday", "<small>shop<"} {
			if got := strings.Contains(page, part); got != want {
				t.Errorf("%s, the page contains %q: %t, want %t", when, part, got, want)
			}
		}
	}
	groups[0].Status.FirstTime.Time = now.Add(-59 * time.Minute)
	groups[1].Status.FirstTime = groups[0].Status.FirstTime
	expect("in the first hour of one namespace", "", false)
	groups[1].Namespace = "search"
	groups[1].Status.FirstTime.Time = now.Add(-time.Hour)
	expect("with an older group of another namespace", "", true)
	expect("with a filter that hides the older group", "namespace:shop", false)
}

func TestOnlyRelatedFailuresShareABox(t *testing.T) {
	v := view
	v.current.Lines = []PresentLine{
		{Text: "3 workloads fail now."}, {Workload: "db", Text: "db"}, {Workload: "pay", Text: "pay", Depth: 2}, {Workload: "mail", Text: "mail"},
	}
	contains(t, string(v.firstPage(nil, Snapshots{}, "")), "db</b></p><p", `pay</b></p></div><div class="failure">`, "mail")
}

func TestLabelsOfANarrowChartDoNotCollide(t *testing.T) {
	c := chart{scale: fineScales[3], begin: now.Truncate(day).Add(-60 * time.Hour), counts: make([]int64, 60)}
	c.now = c.time(60)
	c.marks = []mark{{c.time(25), "1.14.1"}, {c.time(27), "1.14.2"}, {c.time(40), "rollback to 1.14.1 (time estimated)"}}
	var b strings.Builder
	c.node()(&b)
	rows := map[string][][2]float64{}
	for _, m := range regexp.MustCompile(`<text x="([\d.]+)%" y="(\d+)" text-anchor="(\w+)">([^<]+)`).FindAllStringSubmatch(b.String(), -1) {
		x, _ := strconv.ParseFloat(m[1], 64)
		width := letterWidth * float64(len(m[4]))
		left := x - width*map[string]float64{"middle": 0.5, "end": 1}[m[3]]
		touches := func(other [2]float64) bool { return other[0] < left+width && left < other[1] }
		if left < 0 || left+width > 100.1 || slices.ContainsFunc(rows[m[2]], touches) {
			t.Errorf("the label %s begins at %.0f%%, want it inside the chart and apart from %v", m[4], left, rows[m[2]])
		}
		rows[m[2]] = append(rows[m[2]], [2]float64{left, left + width})
	}
	for _, want := range []string{"estimated)</text>", "1.14.2</text>", ":00</text>"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("the chart lacks the label %q:\n%s", want, &b)
		}
	}
}

func TestCardWithATitleFromTheLogHasNoSecondTitle(t *testing.T) {
	groups := newCluster(bugs[0]).groups
	const title = ".NET heap is full"
	v := view
	v.current.Lines = []PresentLine{
		{Text: "1 workload fails now."},
		{Namespace: "shop", Workload: "pay", Text: "pay: " + title + ", 2 restarts", Title: title, Group: groups[0].Name},
	}
	contains(t, string(v.firstPage(v.assess(groups), Snapshots{}, "")), groups[0].Name+`">`+title+"</a>, 2 restarts<small>")
}
