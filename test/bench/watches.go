// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/test/scale"
)

const (
	// speed is the factor by which the measurement of the cost shortens the time between polls and
	// between crashes.
	speed = 20
	// costTime is the time for which requests are counted, before it is shortened. The server lists
	// all records once in that time.
	costTime = 45 * time.Minute
)

// watches measures the watches of all resources in all namespaces on one replica, with 10,000 dumps
// and 100,000 crash records in 100 namespaces, and a crash each minute. The limit of the cost is
// half of the promised one, because there are two replicas.
//
// Each node lists its new records in a journal, and the server polls the journals. Amazon S3
// charges $0.005 for 1,000 lists or writes, and $0.0004 for 1,000 reads. The other costs in
// docs/performance.md are calculated: a replica sends up to 960 lists an hour and about 7 reads for
// each crash, and a list of all resources needs 630 lists. A list returns 1,000 objects. The result
// lacks the writes of the nodes: 180 an hour for the journals, which cost $0.65 a month.
var watches = benchmark{
	results: []result{
		{name: "watch_lists_per_hour", Unit: "requests"},
		{name: "watch_reads_per_hour", Unit: "requests"},
		{name: "watch_dollars_per_month", Unit: "USD", most: 5},
		{name: "watch_delay_s", Unit: "s", most: 10}, // the longest one
		{name: "watch_rss_apiserver_mib", Unit: "MiB", most: 512},
	},
	measure: func(ctx context.Context, b *bench) (v values, err error) {
		ctx, cancel := context.WithTimeoutCause(ctx, listTimeout, fmt.Errorf("not finished within %s", listTimeout))
		defer cancel()
		defer func() { err = errors.Join(err, b.emptyStore()) }()
		c, err := b.startControl(ctx)
		defer c.stop()
		if err != nil {
			return nil, err
		}
		progress("writing the records")
		if _, err = b.writeDumps(10_000); err == nil {
			err = b.writeCrashes(ctx, c.Cluster, crashSet{namespaces: 100, records: 1000 * crashDays / recordDays, period: crashDays * day})
		}
		if err != nil {
			return nil, err
		}
		w := &watchBench{bench: b, control: c}
		return w.measure(ctx)
	},
}

// watchBench counts the requests of apiserver to the store.
type watchBench struct {
	*bench
	*control
	lists, reads atomic.Int64
}

func (w *watchBench) measure(ctx context.Context) (values, error) {
	_, _, err := w.run(ctx, speed, int(costTime/time.Minute), time.Minute/speed)
	if err != nil {
		return nil, err
	}
	lists := float64(w.lists.Load()) / costTime.Hours()
	reads := float64(w.reads.Load()) / costTime.Hours()
	w.system.Stop()
	delay, peak, err := w.run(ctx, 1, 10, 3500*time.Millisecond) // in each tenth of the time between two polls
	return values{
		"watch_lists_per_hour": lists, "watch_reads_per_hour": reads,
		"watch_dollars_per_month": (lists*scale.ListPrice + reads*scale.ReadPrice) * 30 * 24,
		"watch_delay_s":           delay.Seconds(), "watch_rss_apiserver_mib": peak,
	}, err
}

// run starts apiserver with a speed, opens the watches and stores crashes at an interval. It counts
// the requests from the first crash on, and returns the longest delay and the memory in MiB.
func (w *watchBench) run(ctx context.Context, speed time.Duration, crashes int, interval time.Duration) (delay time.Duration, peak float64, err error) {
	proxy := httptest.NewServer(w.counter())
	defer proxy.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	server, err := w.system.StartAPIServer(ctx, fmt.Sprint("--watch-interval=", 5*time.Second/speed),
		"--store="+strings.Replace(w.store.URL(), url.QueryEscape(w.store.Endpoint), url.QueryEscape(proxy.URL), 1))
	if err != nil {
		return 0, 0, err
	}
	events, err := w.watchAll(ctx)
	if err != nil {
		return 0, 0, err
	}
	crash, err := w.node(ctx)
	if err != nil {
		return 0, 0, err
	}
	w.lists.Store(0)
	w.reads.Store(0)
	waiting := map[string]time.Time{} // by the name of the crash
	tick := time.Tick(interval)
	for crashes > 0 || len(waiting) > 0 {
		select {
		case <-tick:
			if crashes--; crashes >= 0 {
				name, err := crash(crashes)
				if err != nil {
					return 0, 0, err
				}
				waiting[name] = time.Now()
			}
		case e := <-events:
			object, ok := e.Object.(metav1.Object)
			if !ok {
				return 0, 0, fmt.Errorf("the watch of podcrashes has ended: %+v", e.Object)
			}
			if stored, ok := waiting[object.GetName()]; ok {
				delay = max(delay, time.Since(stored))
				delete(waiting, object.GetName())
			}
		}
	}
	peak, err = peakMiB(server.PID())
	return delay, peak, err
}
