// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"path/filepath"
	"testing"

	"k8s.io/component-base/metrics/testutil"

	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

func TestCrashesThatTheKernelDroppedAreInTheMetricOnce(t *testing.T) {
	s, err := spool.Open(filepath.Join(required.MemoryDir(t), "spool"))
	required.NoError(t, err)
	defer s.Close()
	r, _ := newReporter()
	m := SpoolMonitor{
		Spool: s, Admitter: admission.New(admission.Config{}), Copier: podcopy.New(podcopy.Limits{}), Reporter: r,
	}
	before, err := testutil.GetCounterMetricValue(kernelDropped)
	required.NoError(t, err)
	required.NoError(t, s.CountSkipped(3))
	for range 2 {
		required.NoError(t, m.Update(t.Context()))
	}
	if after, err := testutil.GetCounterMetricValue(kernelDropped); err != nil || after-before != 3 {
		t.Errorf("the metric has increased by %v (%v), want 3", after-before, err)
	}
}
