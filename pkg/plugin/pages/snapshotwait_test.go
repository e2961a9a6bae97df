// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
)

func TestOnlyManyRecentCrashesEndTheWaitForSnapshots(t *testing.T) {
	for name, tc := range map[string]struct {
		crashes     int64
		age, search time.Duration
		want        error
	}{
		"few crashes": {manyCrashes - 1, 0, time.Second, nil}, "old crashes": {manyCrashes, 2 * recentTime, time.Second, nil},
		"few records": {manyCrashes, 0, shortWait / 2, nil}, "crash loop": {manyCrashes, 0, time.Second, errManyCrashes},
	} {
		synctest.Test(t, func(t *testing.T) {
			search := make(chan Snapshots, 1)
			defer time.AfterFunc(tc.search, func() { search <- Snapshots{} }).Stop()
			groups := make([]v1alpha1.CrashGroup, 1)
			groups[0].Status.Days = []v1alpha1.CrashDay{{Date: time.Now().Add(-tc.age).UTC().Format(time.DateOnly), Count: tc.crashes}}
			if got := awaitSnapshots(search, groups, time.Now()); !errors.Is(got.Err, tc.want) {
				t.Errorf("%s: the search ends with %v, want %v", name, got.Err, tc.want)
			}
		})
	}
}

// The page gets short groups, which lack the older days of the records.
func TestCrashesOfAMonthEndTheWaitForSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g v1alpha1.CrashGroup
		for age := range 30 {
			date := time.Now().UTC().AddDate(0, 0, -age).Format(time.DateOnly)
			g.Status.Days = append(g.Status.Days, v1alpha1.CrashDay{Date: date, Count: 1000})
		}
		search := make(chan Snapshots, 1)
		defer time.AfterFunc(time.Second, func() { search <- Snapshots{} }).Stop()
		got := awaitSnapshots(search, []v1alpha1.CrashGroup{*crashgroup.Short(&g, time.Now())}, time.Now())
		if !errors.Is(got.Err, errManyCrashes) {
			t.Errorf("with 30,000 records, the search ends with %v, want %v", got.Err, errManyCrashes)
		}
	})
}

// slowSearch is a cluster that needs a minute to find one snapshot.
type slowSearch struct{ *cluster }

func (slowSearch) Snapshots(ctx context.Context) ([]v1alpha1.PodCrash, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(time.Minute):
		return snapshots(1), nil
	}
}

func TestLinkRepeatsTheSearchForSnapshotsWithoutATimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(slowSearch{newCluster(bugs[0])})
		page := func(query string) string { return get(s, http.MethodGet, s.URL(query), nil).Body.String() }
		contains(t, page("?filter=bank"), "the search takes more than 3s. <a ", `?filter=bank&amp;wait=true">Search without a time limit`)
		contains(t, page("?filter=bank&wait=true"), `name="wait" value="true"`, "1 snapshot<")
	})
}
