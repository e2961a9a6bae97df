// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"errors"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

const (
	// manyCrashes is the number of crashes in recentTime from which a search for snapshots can take
	// many seconds. gc keeps records twice as long, but crashgroup.Short omits the older days.
	manyCrashes, recentTime = 10_000, 15 * 24 * time.Hour
	// shortWait is the time for which a page then still waits, because crashes can share records.
	shortWait = 100 * time.Millisecond
)

var errManyCrashes = errors.New("there are too many crashes to search")

// awaitSnapshots returns the result of the search for snapshots. If the groups show that it will
// take long, it does not delay the page.
func awaitSnapshots(search <-chan Snapshots, groups []v1alpha1.CrashGroup, now time.Time) Snapshots {
	first := now.Add(-recentTime).UTC().Format(time.DateOnly)
	var crashes int64
	for i := range groups {
		for _, d := range groups[i].Status.Days {
			if d.Date >= first {
				crashes += d.Count
			}
		}
	}
	if crashes < manyCrashes {
		return <-search
	}
	select {
	case found := <-search:
		return found
	case <-time.After(shortWait):
		return Snapshots{nil, errManyCrashes}
	}
}
