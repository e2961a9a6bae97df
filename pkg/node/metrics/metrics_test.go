// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strings"
	"testing"

	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/component-base/metrics/testutil"
)

// Otherwise rate() and increase() miss the first event.
func TestSeriesOfAllKnownValuesExist(t *testing.T) {
	const name = "coredump_nodehandler_test_total"
	counters := Counters("test_total", "Help.", Label("mode", "pipe", "socket"), Label("result", "ok", "failed"))
	t.Cleanup(func() { legacyregistry.Registerer().Unregister(counters) }) // for go test -count
	counters.WithLabelValues("pipe", "ok").Inc()
	want := `# HELP coredump_nodehandler_test_total [ALPHA] Help.
# TYPE coredump_nodehandler_test_total counter
coredump_nodehandler_test_total{mode="pipe",result="failed"} 0
coredump_nodehandler_test_total{mode="pipe",result="ok"} 1
coredump_nodehandler_test_total{mode="socket",result="failed"} 0
coredump_nodehandler_test_total{mode="socket",result="ok"} 0
`
	if err := testutil.GatherAndCompare(legacyregistry.DefaultGatherer, strings.NewReader(want), name); err != nil {
		t.Error(err)
	}
}
