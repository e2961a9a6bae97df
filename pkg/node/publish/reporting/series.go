// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"sync"
	"time"

	"k8s.io/component-base/metrics"
)

const (
	// maxSeries limits the series in a seriesTable.
	maxSeries = 200
	// minIdle is the time without a count after which a series can be deleted. The alerts for new
	// failures need a series for an hour after its last increase.
	minIdle = 2 * time.Hour
)

// workloadLabels are the labels of a series. kind is the signal, the reason or the crash group.
type workloadLabels struct{ namespace, workload, kind string }

// seriesTable limits the series of workloads in a counter. If it is full, a new series replaces an
// idle one of the namespace with the most series. So a tenant with many failures cannot displace
// the series of the others. It is safe for concurrent use.
type seriesTable struct {
	counter *metrics.CounterVec

	mu      sync.Mutex
	counted map[workloadLabels]time.Time // the last increase of each series
}

// count increases a series. It returns false if the series is new, and cannot replace another one.
func (t *seriesTable) count(l workloadLabels) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, known := t.counted[l]; !known && len(t.counted) == maxSeries {
		old := t.nextToDelete()
		if time.Since(t.counted[old]) < minIdle {
			return false
		}
		delete(t.counted, old)
		t.counter.DeleteLabelValues(old.namespace, old.workload, old.kind)
	}
	if t.counted == nil {
		t.counted = map[workloadLabels]time.Time{}
	}
	t.counted[l] = time.Now()
	t.counter.WithLabelValues(l.namespace, l.workload, l.kind).Inc()
	return true
}

// nextToDelete returns the longest idle series of the namespaces with the most series.
func (t *seriesTable) nextToDelete() (found workloadLabels) {
	sizes := map[string]int{}
	most := 0
	for l := range t.counted {
		sizes[l.namespace]++
		most = max(most, sizes[l.namespace])
	}
	var oldest time.Time
	for l, counted := range t.counted {
		older := oldest.IsZero() || counted.Before(oldest)
		if sizes[l.namespace] == most && older {
			found = l
			oldest = counted
		}
	}
	return found
}
