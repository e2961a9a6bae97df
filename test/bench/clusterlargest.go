// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/scale"
)

// largestNodes is the number of nodes that Kubernetes supports.
const largestNodes = 5000

var largestResults = []result{
	{name: "_all_groups_first_s", Unit: "s"}, {name: "_all_groups_repeated_s", Unit: "s", most: 30},
	{name: "_watch_start_s", Unit: "s"}, {name: "_watch_s", Unit: "s", most: 60},
	{name: "_notify_s", Unit: "s", most: 120}, {name: "_rss_notify_mib", Unit: "MiB", most: 128},
	{name: "_rss_apiserver_groups_mib", Unit: "MiB", most: 512},
	{name: "_gc_s", Unit: "s", most: 300}, {name: "_dollars_per_month", Unit: "$"}, {name: "_checks_dollars_per_month", Unit: "$"},
}

// largest measures a cluster with too many crashes for a client that reads all of them. After that
// overload, the list and the watch of all groups, notify and gc must succeed.
func (m *model) largest(ctx context.Context) error {
	small := m.size.Namespaces[1]
	if err := m.overload(ctx, small); err != nil {
		return err
	}
	m.killServer()
	m.apiserver.peak.Store(0)
	if err := m.firstAndRepeated(ctx, allGroupsCommand); err != nil {
		return err
	}
	m.check("watch of groups and notify", m.deliverNewBug(ctx))
	m.report("_rss_apiserver_groups_mib", float64(m.apiserver.peak.Load()))
	m.gcAndCost(ctx, largestNodes)
	return m.countAgain(ctx, small.Name)
}

// deliverNewBug starts notify and a watch of all groups with a new server. It measures the time
// until the watch has the existing groups, and then the time until both report a new one.
func (m *model) deliverNewBug(ctx context.Context) error {
	if err := m.restart(ctx); err != nil {
		return err
	}
	client, err := m.Client(m.Admin)
	if err != nil {
		return err
	}
	alertmanager := newAlertmanager()
	defer alertmanager.Close()
	notify, err := m.startNotify(alertmanager.URL)
	if err != nil {
		return err
	}
	defer notify.Kill()

	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	start := time.Now()
	stream, err := client.RESTClient().Get().AbsPath("apis", v1alpha1.SchemeGroupVersion.String(), "crashgroups").
		Param("watch", "true").Stream(ctx)
	if err != nil {
		return err
	}
	defer stream.Close()
	events := json.NewDecoder(stream)
	if err := awaitGroups(events, m.bucket.Counts("", start)); err != nil {
		return err
	}
	m.report("_watch_start_s", time.Since(start).Seconds())

	crashed := time.Now()
	if err := m.bucket.NewBug(ctx, crashed); err != nil {
		return err
	}
	if err := awaitGroups(events, map[string]int64{scale.Big + "/" + scale.Healthy: 1}); err != nil {
		return err
	}
	m.report("_watch_s", time.Since(crashed).Seconds())
	stream.Close() // the server would keep the unread events
	return m.awaitAlert(ctx, notify, alertmanager, crashed)
}

// awaitGroups reads a watch until each group has at least its count, and removes it from missing.
// The keys are those of scale.Bucket.Counts.
func awaitGroups(events *json.Decoder, missing map[string]int64) error {
	for len(missing) > 0 {
		var event metav1.WatchEvent
		if err := events.Decode(&event); err != nil {
			return fmt.Errorf("the watch lacks %d groups, such as %.100s: %w", len(missing), fmt.Sprint(missing), err)
		}
		if event.Type != "ADDED" && event.Type != "MODIFIED" {
			return fmt.Errorf("the watch reports %s, want only new crashes: %.300s", event.Type, event.Object.Raw)
		}
		var g v1alpha1.CrashGroup
		if err := json.Unmarshal(event.Object.Raw, &g); err != nil {
			return err
		}
		if name := g.Namespace + "/" + path.Base(g.Spec.Workload); g.Status.Count >= missing[name] {
			delete(missing, name)
		}
	}
	return nil
}
