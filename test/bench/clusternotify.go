// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"time"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/scale"
)

const (
	// notifyStart is the time in which notify begins its watch, which it repeats after notifyWatch.
	notifyStart, notifyWatch = time.Minute, 30 * time.Minute
	// notifySteady is the time in which the requests of the running watch are counted.
	notifySteady = 2 * time.Minute
)

var notifyResults = []result{
	{name: "_notify_s", Unit: "s", most: 120}, {name: "_rss_notify_mib", Unit: "MiB", most: 128},
	{name: "_notify_requests_per_hour", Unit: "requests"}, {name: "_notify_dollars_per_month", Unit: "$"},
}

// notify measures notify as the only client of a new server: the requests to the store, its memory,
// and the time until it reports a new group in the largest namespace. The loops are no news.
func (m *model) notify(ctx context.Context) error {
	if err := m.restart(ctx); err != nil {
		return err
	}
	var posted atomic.Value
	posted.Store("")
	alertmanager := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		posted.Store(string(body))
	}))
	defer alertmanager.Close()
	run := func() (*cluster.Process, error) {
		return cluster.StartProcess(m.Dir, "notify", []string{"KUBECONFIG=" + m.Admin}, m.plugin, "notify", "-A", "--alertmanager="+alertmanager.URL)
	}
	p, err := run()
	if err != nil {
		return err
	}
	m.requestsIn(ctx, notifyStart) // the server fills its caches
	p.Kill()
	if p, err = run(); err != nil {
		return err
	}
	defer p.Kill()
	start := m.requestsIn(ctx, notifyStart)
	steady := m.requestsIn(ctx, notifySteady)
	perHour := func(start, steady int) float64 {
		return (float64(start) + float64(steady)*float64(notifyWatch-notifyStart)/float64(notifySteady)) / notifyWatch.Hours()
	}
	lists := perHour(start.Lists, steady.Lists)
	reads := perHour(start.Reads, steady.Reads)
	m.report("_notify_requests_per_hour", lists+reads)
	m.report("_notify_dollars_per_month", (lists*scale.ListPrice+reads*scale.ReadPrice)*scale.Month.Hours())

	crashed := time.Now()
	if err := m.bucket.NewBug(ctx, crashed); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	err = p.WaitFor(ctx, func(context.Context) error {
		alerts := fmt.Sprint(posted.Load())
		if !strings.Contains(alerts, "deployment/"+scale.Healthy) || strings.Contains(alerts, "deployment/web") {
			return fmt.Errorf("the alerts are %.700s, want one for %s, and none for an old bug", alerts, scale.Healthy)
		}
		return nil
	})
	m.report("_notify_s", time.Since(crashed).Seconds())
	mib, ended := peakMiB(p.PID())
	m.report("_rss_notify_mib", float64(mib))
	return errors.Join(err, ended)
}

// requestsIn waits, and returns the requests to the store in that time.
func (m *model) requestsIn(ctx context.Context, d time.Duration) scale.Requests {
	m.s3.Take()
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	requests, _ := m.s3.Take()
	progress("%7.2fs notify %+v", d.Seconds(), requests)
	return requests
}
