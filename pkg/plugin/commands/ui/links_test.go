// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
)

func TestLinkLeadsToTheOtherGroupsOfAWorkload(t *testing.T) {
	c := clustertest.New(t, Command)
	other := crashgroup.Name(clustertest.Death{Code: 7}.Record(c.Exit("pay-1", time.Hour, "bye")))
	own := c.Exit("pay-0", time.Minute, "bye")
	groupOf(c, &c.Crashes[0])
	groupOf(c, own)
	for _, path := range []string{pages.CrashPath("shop", own.Name), pages.GroupPath("shop", crashgroup.Name(own))} {
		page := pageAt(c, path)
		if strings.Contains(page, "list --group") {
			t.Errorf("%s names list --group, want only a link:\n%s", path, page)
		}
		if list := pageAt(c, linkIn(t, page, "All crash groups of statefulset/pay")); !strings.Contains(list, other) {
			t.Errorf("the link in %s leads to this page, want the group %s:\n%s", path, other, list)
		}
	}
}

func TestLinkLeadsToTheWorkloadBehindAFailure(t *testing.T) {
	c := clustertest.New(t, Command)
	c.End(c.Pod("db", time.Hour, false), 1, time.Second, "FATAL: the disk is full")
	c.Pods["db"].Status.PodIPs = []corev1.PodIP{{IP: "10.0.0.7"}}
	const refused = "dial tcp 10.0.0.7:5432: connect: connection refused"
	c.End(c.Pod("pay", time.Hour, false), 3, 2*time.Second, refused)
	record := c.Exit("pay", 2*time.Second, refused)
	record.Spec.Owner = nil
	record.Spec.PodUID = string(c.Pods["pay"].UID)
	record.Spec.Process.Exit.ErrorClass = "ConnectionRefused"
	crash.SetExit(record, nil)
	g := groupOf(c, record)
	page := pageAt(c, pages.GroupPath("shop", g.Name))
	if strings.Contains(page, "kubectl coredump info") {
		t.Errorf("the page names the command info, want only a link:\n%s", page)
	}
	if cause := pageAt(c, linkIn(t, page, "Why pod/db fails")); !strings.Contains(cause, "the disk is full") {
		t.Errorf("the link leads to this page, want the log of pod/db:\n%s", cause)
	}
	d := dataOf(c, "shop")
	d.target = cluster.Target{Workload: g.Spec.Workload}
	crashes, _ := d.Crashes(t.Context(), g)
	if notes := strings.Join(d.ExplainGroup(t.Context(), g, crashes).Notes, " "); !strings.Contains(notes, "info pod/db") {
		t.Errorf("without an overview, the notes are %q, want the command info", notes)
	}
}
