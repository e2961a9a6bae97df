// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestGroupsThatCrashNowComeFirst(t *testing.T) {
	c := clustertest.New(t, Command)
	add := func(name string, ago time.Duration, isNew bool) {
		g := c.Group("g-"+name, name, 2, ago)
		g.Spec.Workload = "cronjob/checkout"
		if isNew {
			g.Status.FirstTime = g.Status.LastTime
		}
	}
	add("loop", 25*time.Minute, false)
	c.Groups[0].Status.RepeatsDueTime = &metav1.Time{Time: c.Groups[0].Status.LastTime.Add(30 * time.Minute)}
	add("once", 20*time.Minute, true)
	add("fresh", 5*time.Minute, true)
	add("known", time.Minute, false)
	for flags, want := range map[string]string{
		"":               "g-fresh g-known g-loop g-once",
		"--sort-by=time": "g-known g-fresh g-once g-loop",
		"-o name":        "g-known g-fresh g-once g-loop",
		"--new":          "g-fresh g-once",
		"--active":       "g-fresh g-known g-loop",
		"--new --active": "g-fresh",
	} {
		c.Expect(0, nil, strings.Fields("list --group "+flags)...)
		if got := strings.Join(regexp.MustCompile(`g-\w+`).FindAllString(c.Out.String(), -1), " "); got != want {
			t.Errorf("with the flags %q, the groups are %q, want %q", flags, got, want)
		}
	}
	c.Expect(2, []string{"add --group"}, "list", "--new")

	c.Groups[1].Namespace = "bank"
	const totals = "  shop: 6+ crashes in 3 groups, 3 active, 1 new\n  bank: 2 crashes in 1 group, 0 active, 1 new\n"
	c.Expect(0, []string{totals}, "list", "--group", "-A")
}
