// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"testing"

	"k8s.io/component-base/metrics/testutil"
)

func TestCrashesThatTheKernelDroppedAreInTheMetricOnce(t *testing.T) {
	f := newFixture(t)
	m := SpoolMonitor{Spool: f.spool, Admitter: f.opts.Admitter, Copier: f.opts.Copier}
	before, err := testutil.GetCounterMetricValue(kernelDropped)
	must(t, err)
	must(t, f.spool.CountSkipped(3))
	for range 2 {
		must(t, m.Update(t.Context()))
	}
	if after, err := testutil.GetCounterMetricValue(kernelDropped); err != nil || after-before != 3 {
		t.Errorf("the metric has increased by %v (%v), want 3", after-before, err)
	}
}
