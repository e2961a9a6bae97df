// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"slices"

	"example.io/coredump/test/scale"
)

// clusterPart is a benchmark with the model of a cluster; see package scale.
type clusterPart struct {
	name string
	size *scale.Cluster
	// unthinned selects the bucket that release 5eb836a2 leaves.
	unthinned bool
	// young is true if the crashes began so recently that all of them can be simulated.
	young       bool
	chartValues []string
	measure     func(*model, context.Context) error
}

// clusterNodes is the number of nodes for which the cost is reported.
const clusterNodes = 1000

// clusterBenchmarks returns the benchmarks with a real kube-apiserver and a model of S3. The API
// server and gc have the flags of the chart, and a cgroup with its memory limit. Each count in a
// table of groups is compared with the model.
//
// The namespace big has Deployments with ten crash loops each. Other namespaces have two loops, or
// a crash every six days. The bucket contains what nodes and gc leave just before the next hourly
// run of gc, and new records arrive during the measurement.
//
// The memory of the server is its peak under load; see underLoad. The cost of a month covers the
// writes of the nodes, 720 runs of gc, and the stored records and logs. The checks of the store
// have their own result, because they depend on clusterNodes and not on the crashes.
//
// Three benchmarks check that an overload does no harm: no program may reach its memory limit, and
// gc must remove the old dumps. cluster_10l is ten times cluster_l, and has further steps; see
// largest. cluster_unthinned is cluster_l with retention.maxRecordsPerGroup=0, which is 8.6
// million records. cluster_recovery applies the default to that bucket.
func clusterBenchmarks() []benchmark {
	keepAll := []string{"retention.maxRecordsPerGroup=0"}
	l := scale.Sized(1000, 1000, 200)
	var supported []result
	for _, c := range clusterCommands {
		supported = append(supported,
			result{name: c.name + "_first_s", Unit: "s", most: c.first}, result{name: c.name + "_repeated_s", Unit: "s", most: c.repeated})
	}
	supported = append(supported,
		result{name: "_rss_apiserver_mib", Unit: "MiB", most: 400}, result{name: "_rss_gc_mib", Unit: "MiB", most: 300},
		result{name: "_gc_s", Unit: "s", most: 40}, result{name: "_dollars_per_month", Unit: "$", most: 45},
		result{name: "_checks_dollars_per_month", Unit: "$", most: 0.2})
	supported = append(supported, notifyResults...)
	gc := result{name: "_rss_gc_mib", Unit: "MiB", most: 512}
	overloaded := []result{{name: "_rss_apiserver_mib", Unit: "MiB", most: 512}, {name: "_small_namespace_s", Unit: "s"}, gc}
	largest := slices.Concat(overloaded, largestResults)
	recovered := []result{{name: "_runs", Unit: "runs", most: recoveryRuns}, gc}
	return []benchmark{
		youngLoops(), hourlyCrashes(),
		clusterPart{name: "cluster_m", size: scale.Sized(150, 60, 10), measure: (*model).supported}.with(supported),
		clusterPart{name: "cluster_l", size: l, measure: (*model).supported}.with(supported),
		clusterPart{name: "cluster_l_cronjobs", size: l.WithCronJobs(100), measure: (*model).supported}.with(supported),
		clusterPart{name: "cluster_10l", size: scale.Sized(10_000, 10_000, 2000), measure: (*model).largest}.with(largest),
		clusterPart{name: "cluster_unthinned", size: l, unthinned: true, chartValues: keepAll, measure: (*model).overloaded}.with(overloaded),
		clusterPart{name: "cluster_recovery", size: l, unthinned: true, measure: (*model).recovery}.with(recovered),
	}
}

// with returns the benchmark. The names of the results lack that of the part.
func (p clusterPart) with(results []result) benchmark {
	results = slices.Clone(results)
	for i := range results {
		results[i].name = p.name + results[i].name
	}
	return benchmark{name: p.name, results: results, onRequest: "cluster", measure: p.run}
}

// supported measures a cluster in which all requests must succeed.
func (m *model) supported(ctx context.Context) error {
	big := m.size.Namespaces[0]
	for _, c := range clusterCommands {
		if err := m.firstAndRepeated(ctx, c); err != nil {
			return err
		}
	}
	m.underLoad(ctx, false, func() {
		for _, c := range clusterCommands {
			_, err := c.run(m, ctx, big)
			m.check(c.name[1:]+" under load", err)
		}
	})
	m.gcAndCost(ctx, clusterNodes)
	if err := m.countAgain(ctx, ""); err != nil {
		return err
	}
	return m.notify(ctx)
}

// firstAndRepeated measures a command twice, as the only client of a new server.
func (m *model) firstAndRepeated(ctx context.Context, c clusterCommand) error {
	if err := m.restart(ctx); err != nil {
		return err
	}
	for _, suffix := range []string{"_first_s", "_repeated_s"} {
		m.s3.Take()
		took, err := c.run(m, ctx, m.size.Namespaces[0])
		m.check(c.name[1:], err)
		requests, _ := m.s3.Take()
		progress("         %+v", requests)
		m.report(c.name+suffix, took.Seconds())
	}
	return nil
}

// overloaded measures a cluster in which only the requests for a small namespace must succeed.
func (m *model) overloaded(ctx context.Context) error {
	small := m.size.Namespaces[1]
	if err := m.overload(ctx, small); err != nil {
		return err
	}
	m.runGC(ctx, gcSpeed)
	return m.countAgain(ctx, small.Name)
}

// overload sends all requests to a new server at once.
func (m *model) overload(ctx context.Context, small scale.Namespace) error {
	if err := m.restart(ctx); err != nil {
		return err
	}
	m.underLoad(ctx, true, func() { m.besideLargeRequests(ctx, small) })
	return nil
}
