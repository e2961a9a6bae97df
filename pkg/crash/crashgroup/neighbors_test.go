// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"strings"
	"testing"
)

func TestWorkloadsThatCanShareAPodAreNotNeighbors(t *testing.T) {
	long := strings.Repeat("a", 58)
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"deployment/api", "deployment/api", false},
		{"deployment/api", "deployment/api-worker", true},
		{"deployment/api", "pod/api-7d9f6c-x2k4p", false}, // has left its ReplicaSet
		{"daemonset/" + long + "-long", "pod/" + long + "x2k4p", false},
		{"statefulset/kafka", "strimzipodset/kafka", false},
		{"deployment/api", "pod/debug", true},
		{"job/report", "job/reportx2k4p", false}, // a single run
		{"job/report", "job/import", true},
		{"pod/dag.task", "pod/any-name", false},
		{"deployment/api.v2", WorkloadOfName("api-v2-0123456789"), false},
		{"deployment/api-10", WorkloadOfName("api-1-0123456789"), true},
		{"cronjob/backup", AnyKind("backup-29000000"), false},
		{"deployment/api", WorkloadOfName(mergedName), false},
		{"deployment/api", "others", false},
	} {
		if AreNeighbors(c.a, c.b) != c.want || AreNeighbors(c.b, c.a) != c.want {
			t.Errorf("AreNeighbors of %q and %q: want %v in both directions", c.a, c.b, c.want)
		}
	}
}
