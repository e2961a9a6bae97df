// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/component-base/metrics/testutil"
)

func TestMissingRuntimeIsReportedWithItsRemedy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		found := time.Now().Add(time.Minute)
		events := make(chan string, 100)
		r := &Runtime{
			Missing: func(_ context.Context, problem string) { events <- problem },
			Check: func(context.Context) error {
				if time.Now().Before(found) {
					return errors.New("no socket")
				}
				return nil
			},
		}
		h := &Health{Runtime: r, Synced: func() bool { return true }, ComponentErr: func() error { return nil }, store: storeState{checked: true}}
		h.Observe(nil)
		if h.ready() == nil {
			t.Error("the node is ready before the first check of its runtime")
		}
		go r.Watch(t.Context())
		expect := func(after time.Duration, missing, reported bool) {
			t.Helper()
			time.Sleep(after)
			gauge, err := testutil.GetGaugeMetricValue(runtimeMissing)
			must(t, err)
			if err := h.ready(); (err != nil) != missing || (gauge == 1) != missing || (len(events) > 0) != reported {
				t.Errorf("after %v: readiness %v, metric %v, %d Events; want missing %t and reported %t", after, err, gauge, len(events), missing, reported)
			}
		}
		expect(5*time.Second, true, false)
		expect(30*time.Second, true, true)
		expect(time.Minute, false, true)
		if event := <-events; !strings.Contains(event, "no socket") || !strings.Contains(event, "capture.runtimeSocket") {
			t.Errorf("the Event says %q, want the cause and the value to set", event)
		}
	})
}
