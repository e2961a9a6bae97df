// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestOverviewEndsIfRequestsHang(t *testing.T) {
	for name, tc := range map[string]struct {
		paths    []string
		code     int
		took     time.Duration
		out, err []string
	}{
		"pods": {
			[]string{"/pods"}, cli.ExitIncomplete, 20 * time.Second,
			nil, []string{"list pods: no answer for 20s", "1 workload crashed in the last day"},
		},
		"Services": {
			[]string{"/services"}, 0, 20 * time.Second,
			[]string{"the disk is full", "Could not read: Services (no answer in time)"}, nil,
		},
		"logs and Events": {
			[]string{"/log", "/events"}, 0, 15 * time.Second,
			[]string{"pod/db: exit code 1", "Could not read: Events, logs (no answer in time)"}, nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			c.End(c.Pod("db", time.Hour, false), 1, time.Second, "FATAL: the disk is full")
			c.Pod("cache", time.Hour, false)
			c.Group("checkout-1", "parse", 3, time.Hour)
			var code int
			took := c.Slowly(t, clustertest.Delay(clustertest.Never, tc.paths...), func(t *testing.T) { code = c.RunIn(t.Context(), "info") })
			if code != tc.code || took != tc.took || (c.Out.Len() == 0) != (tc.out == nil) {
				t.Errorf("info ends with %d after %v, want %d after %v:\n%s%s", code, took, tc.code, tc.took, &c.Out, &c.Err)
			}
			for got, texts := range map[string][]string{c.Out.String(): tc.out, c.Err.String(): tc.err} {
				for _, text := range texts {
					if !strings.Contains(got, text) {
						t.Errorf("no %q in:\n%s", text, got)
					}
				}
			}
		})
	}
}

func TestNameThatNeedsThePodsEndsIfTheirListHangs(t *testing.T) {
	c := clustertest.New(t, Command)
	var code int
	took := c.Slowly(t, clustertest.Delay(clustertest.Never, "/pods"), func(t *testing.T) { code = c.RunIn(t.Context(), "info", "cart") })
	if code != cli.ExitIncomplete || took != 20*time.Second {
		t.Errorf("info cart ends with %d after %v, want %d after 20s:\n%s%s", code, took, cli.ExitIncomplete, &c.Out, &c.Err)
	}
}
