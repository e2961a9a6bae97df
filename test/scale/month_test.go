// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

func TestFastForwardLeavesWhatHourlyRunsLeave(t *testing.T) {
	c := &Cluster{UID: "cluster", Namespaces: []Namespace{
		{Name: "many-pods", UID: "1", Workloads: 1, Replicas: 4, Age: Month, Interval: BackOff},
		{Name: "one-pod", UID: "2", Workloads: 1, Replicas: 1, Age: Month, Interval: BackOff},
		{Name: "cronjob", UID: "3", Workloads: 1, Replicas: 1, Age: 12 * Day, Interval: BackOff, CronJobs: true},
	}}
	end := time.Date(2026, 3, 14, 15, 9, 26, 0, time.UTC)
	flags := []string{"--max-records-per-group=20"}
	slow, err := Simulate(t.Context(), c, end, flags)
	required.NoError(t, err)
	required.NoError(t, slow.CheckLogs())
	fast, err := FastForward(t.Context(), c, end, flags)
	required.NoError(t, err)
	if diff := cmp.Diff(describe(t, slow), describe(t, fast)); diff != "" {
		t.Errorf("the buckets of Simulate (-) and FastForward (+) differ:\n%s", diff)
	}
}

// describe returns the keys of all objects, and the content of the histories without their numbers.
func describe(t *testing.T, b *Bucket) map[string]any {
	objects := map[string]any{}
	for obj := range b.List(t.Context(), "", "") {
		k, isHistory := history.ParseKey(obj.Key)
		if !isHistory {
			objects[obj.Key] = true
			continue
		}
		var content any
		required.NoError(t, json.Unmarshal(storagetest.Read(t, b, obj.Key), &content))
		objects[k.Namespace] = content
	}
	return objects
}
