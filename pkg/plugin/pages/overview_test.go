// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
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

func TestFirstDayShowsHours(t *testing.T) {
	groups := newCluster(bugs[0]).groups
	groups[0].Status.FirstTime.Time = now.Add(-150 * time.Minute)
	groups[0].Status.LastTime.Time = now.Add(-70 * time.Minute)
	const lastFourHours = `M80 29h3v1h-3zM84 15h3v15h-3zM88 15h3v15h-3zM92 29h3v1h-3z"`
	contains(t, save(t, "firstday.html", groupsPage(groups, Snapshots{}, "")), "24 hours", lastFourHours)
	groups[0].Status.FirstTime.Time = now.Add(-day)
	contains(t, string(groupsPage(groups, Snapshots{}, "")), "Last 14 days")
}

func TestPhoneHidesLabelsThatWouldCollide(t *testing.T) {
	var phone phoneLayout
	for i, hidden := range []bool{true, false, true, false} {
		var b strings.Builder
		phone.label(float64(20*i), 0, "middle", "27 Dec 12:00")(&b)
		if strings.Contains(b.String(), `class="wide"`) != hidden {
			t.Errorf("label %d is %s; want it to be hidden on a phone: %t", i, &b, hidden)
		}
	}
}
