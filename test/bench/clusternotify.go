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
	"os"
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
	alertmanager := newAlertmanager()
	defer alertmanager.Close()
	p, err := m.startNotify(alertmanager.URL)
	if err != nil {
		return err
	}
	m.requestsIn(ctx, notifyStart) // the server fills its caches
	p.Kill()
	if p, err = m.startNotify(alertmanager.URL); err != nil {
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
	return m.awaitAlert(ctx, p, alertmanager, crashed)
}

// alertReceiver is an Alertmanager that keeps the last request.
type alertReceiver struct {
	*httptest.Server
	posted atomic.Value
}

func newAlertmanager() *alertReceiver {
	a := &alertReceiver{}
	a.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		a.posted.Store(string(body))
	}))
	return a
}

// awaitAlert reports the time until notify has sent the alert for scale.Bucket.NewBug, and its
// memory.
func (m *model) awaitAlert(ctx context.Context, p *cluster.Process, a *alertReceiver, crashed time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	err := p.WaitFor(ctx, func(context.Context) error {
		alerts := fmt.Sprint(a.posted.Load())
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

func (m *model) startNotify(alertmanager string) (*cluster.Process, error) {
	return cluster.StartProcess(m.Dir, "notify", []string{"KUBECONFIG=" + m.Admin}, m.plugin,
		"notify", "-A", "--alertmanager="+alertmanager)
}

// youngLoops measures notify in an outage: 1,000 pods have been in a loop for up to 45 minutes. It
// lasts for three crashes of each pod, because notify reads a steady loop at each third crash. The
// watch alone needs 38,000 requests an hour: for each of the 12,000 crashes, the server reads a
// journal, confirms the record, and reads it.
func youngLoops() benchmark {
	size := scale.Sized(401, 1000, 200)
	for i := range size.Namespaces {
		size.Namespaces[i].Age = 45 * time.Minute
		size.Namespaces[i].Dumps = false
	}
	return notifyCost(clusterPart{name: "cluster_notify_large", size: size, young: true}, 3*scale.BackOff, 80_000)
}

// hourlyCrashes measures notify with 200 pods that have crashed each hour for a month.
func hourlyCrashes() benchmark {
	big := scale.Namespace{Name: scale.Big, Workloads: 20, Replicas: 10, Age: scale.Month, Interval: time.Hour}
	size := &scale.Cluster{Namespaces: []scale.Namespace{big}}
	return notifyCost(clusterPart{name: "cluster_notify_hourly200", size: size}, 6*time.Minute, 4_000)
}

// notifyCost returns a benchmark that counts the requests to the store for a time, after notify has
// read all namespaces. most is the limit for an hour.
func notifyCost(p clusterPart, d time.Duration, most float64) benchmark {
	const firstReads = 90 * time.Second
	p.measure = func(m *model, ctx context.Context) error {
		if err := m.restart(ctx); err != nil {
			return err
		}
		alertmanager := newAlertmanager()
		defer alertmanager.Close()
		process, err := m.startNotify(alertmanager.URL)
		if err != nil {
			return err
		}
		defer process.Kill()
		m.requestsIn(ctx, firstReads)
		requests := m.requestsIn(ctx, d)
		m.report("_requests_per_hour", float64(requests.Lists+requests.Reads)/d.Hours())
		mib, ended := peakMiB(process.PID())
		m.report("_rss_mib", float64(mib))
		return errors.Join(ctx.Err(), ended, loggedFailure(process))
	}
	return p.with([]result{{name: "_requests_per_hour", Unit: "requests", most: most}, {name: "_rss_mib", Unit: "MiB", most: 128}})
}

// loggedFailure returns the first failure in the log of a process. A program that fails can send
// too few requests.
func loggedFailure(p *cluster.Process) error {
	log, err := os.ReadFile(p.Log)
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, "Failed to") {
			return fmt.Errorf("the log has a failure: %s", strings.TrimSpace(line))
		}
	}
	return err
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
