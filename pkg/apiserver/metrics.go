// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"sync/atomic"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"example.io/coredump/pkg/util/budget"
)

var (
	memoryBytes = metrics.NewDesc("coredump_apiserver_memory_budget_bytes",
		"Parts of the memory budget by use (requests, watches, caches, free). Caches shrink when the others need memory.",
		[]string{"use"}, nil, metrics.ALPHA, "")
	memoryRefusals = metrics.NewDesc("coredump_apiserver_memory_refusals_total",
		"Number of times that a request or a watch did not get memory, by reason (too_large: it can never fit; "+
			"busy: other requests use the memory).",
		[]string{"reason"}, nil, metrics.ALPHA, "")

	// measured is the budget of the server.
	measured atomic.Pointer[budget.Budget]
)

func init() { legacyregistry.CustomMustRegister(&memoryCollector{}) }

// memoryCollector reads the metrics of the budget.
type memoryCollector struct{ metrics.BaseStableCollector }

// DescribeWithStability implements metrics.StableCollector.
func (*memoryCollector) DescribeWithStability(out chan<- *metrics.Desc) {
	out <- memoryBytes
	out <- memoryRefusals
}

// CollectWithStability implements metrics.StableCollector.
func (*memoryCollector) CollectWithStability(out chan<- metrics.Metric) {
	b := measured.Load()
	limit, reserved, cached := b.Usage()
	_, watches, _ := b.Lasting().Usage()
	for use, n := range map[string]int64{"requests": reserved - watches, "watches": watches, "caches": cached, "free": limit - reserved - cached} {
		out <- metrics.NewLazyConstMetric(memoryBytes, metrics.GaugeValue, float64(max(n, 0)), use)
	}
	tooLarge, busy := budget.Refusals()
	out <- metrics.NewLazyConstMetric(memoryRefusals, metrics.CounterValue, float64(tooLarge), "too_large")
	out <- metrics.NewLazyConstMetric(memoryRefusals, metrics.CounterValue, float64(busy), "busy")
}
