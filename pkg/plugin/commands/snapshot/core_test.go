// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

const exactAnnotation = "coredump.example.io/snapshot-exact"

// addSnapshot adds a record with the state Pending. It changes to core after the given number of
// requests for it.
func addSnapshot(c *clustertest.Cluster, requests int, core v1alpha1.CoreStatus) {
	crash := c.Crash("checkout", time.Minute, clustertest.Pending)
	c.Lock()
	defer c.Unlock()
	crash.Spec.Process.Snapshot = true
	serve := c.Serve
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, crash.Name) {
			if requests--; requests < 0 {
				crash.Status.Core = core
			}
		}
		return serve(w, r)
	}
}

func stored(message string, status *v1alpha1.SnapshotStatus) v1alpha1.CoreStatus {
	return v1alpha1.CoreStatus{State: v1alpha1.CoreStored, Message: message, Snapshot: status}
}

func TestSnapshotSaysWhatBecameOfTheCore(t *testing.T) {
	exact := &v1alpha1.SnapshotStatus{Exact: true, PauseMilliseconds: 2430}
	for name, tc := range map[string]struct {
		flags    string
		requests int
		core     v1alpha1.CoreStatus
		want     string
	}{
		"inexact": {"", 1, stored("", &v1alpha1.SnapshotStatus{}), "The core is not exact"},
		"cut":     {"", 1, stored("the process ended", nil), "a part of the memory is missing, because the process ended"},
		"missing": {"", 1, clustertest.Limited, "there is no core, because the workload reached its hourly limit"},
		"slow":    {"", 2 * corePolls, stored("", exact), "The core is not uploaded yet"},

		"exact":                   {"--exact", 2 * corePolls, stored("", exact), "The core is exact.\nThe process was stopped for 2.4s.\n"},
		"exact, but cut":          {"--exact", 1, stored("the process ended", exact), "a part of the memory is missing"},
		"exact has failed":        {"--exact", 1, stored("", &v1alpha1.SnapshotStatus{}), "The core is not exact"},
		"record without a status": {"--exact", 1, stored("", nil), "the record does not say whether the core is exact"},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			runningPod(c, func(string) { addSnapshot(c, tc.requests, tc.core) })
			c.Expect(0, []string{"#0  parse at http.c:212", tc.want}, strings.Fields("snapshot checkout "+tc.flags)...)
			if claimed := strings.Contains(c.Err.String(), "The core is exact."); claimed != (name == "exact") {
				t.Errorf("only the record of a complete core proves that it is exact:\n%s", &c.Err)
			}
		})
	}
}

func TestSnapshotShowsTheStacksAlthoughTheFailureIsReportedFirst(t *testing.T) {
	c := clustertest.New(t, Command)
	runningPod(c, func(string) {})
	serve := c.Serve
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		served := serve(w, r)
		if strings.HasSuffix(r.URL.Path, "/events") && c.Crashes == nil {
			c.Unlock()
			addSnapshot(c, 0, stored("the process ended", nil))
			c.Lock()
		}
		return served
	}
	c.Expect(0, []string{"#0  parse at http.c:212", "a part of the memory is missing", "the node did not complete the core: not enough free memory"},
		"snapshot", "checkout")
	if strings.Contains(c.Err.String(), "No snapshot") {
		t.Errorf("there is a snapshot:\n%s", &c.Err)
	}
}

func TestExactAppliesToOneRequest(t *testing.T) {
	c := clustertest.New(t, Command)
	var requested []bool
	runningPod(c, func(value string) {
		requested = append(requested, c.Pods["checkout"].Annotations[exactAnnotation] == value)
	})
	pod := c.Pods["checkout"]
	c.Expect(2, []string{"--exact cannot be combined with --when-unready"}, "snapshot", "checkout", "--exact", "--when-unready")
	c.Expect(1, []string{"the process stops for about 0.3s for each GiB"}, "snapshot", "checkout", "--exact")
	c.Expect(1, nil, "snapshot", "checkout")
	pod.Annotations["coredump.example.io/snapshot"] = "app,unready"
	c.Expect(1, nil, "snapshot", "checkout", "--exact")
	if want := []bool{true, false, true, false}; !slices.Equal(requested, want) || len(pod.Annotations) != 1 {
		t.Errorf("exact requests: %v, want %v; only the restored annotation must remain: %v", requested, want, pod.Annotations)
	}
}
