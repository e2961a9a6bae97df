// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/publish"
)

// emptyTables deletes the series of workloads, now and after the test.
func emptyTables(t *testing.T) {
	empty := func() {
		for _, table := range []*seriesTable{crashSeries, groupSeries, exitSeries, failureSeries} {
			table.counter.Reset()
			table.counted = nil
		}
	}
	empty()
	t.Cleanup(empty)
}

// failInAllWays reports a crash and two exits of a pod. It returns its series in the four tables.
func failInAllWays(t *testing.T, r *Reporter, namespace, pod string) []string {
	crash := newTestCrash()
	crash.Container.Namespace = namespace
	crash.Container.Pod = pod
	r.CaptureEnded(t.Context(), crash, admission.Counts{})
	for _, code := range []int32{0, 1} {
		exit := publish.NewExit(exitOf(podexit.Run{Code: code, Finished: start}))
		exit.Identify(crash.Container)
		exit.Container.Restarts = true
		r.Exited(t.Context(), exit)
	}
	return []string{
		fmt.Sprintf(`crashes_total{namespace=%q,signal="SIGSEGV",workload="pod/%s"}`, namespace, pod),
		fmt.Sprintf(`group_crashes_total{group=%q,namespace=%q,workload="pod/%s"}`, crashgroup.Name(crash.PodCrash()), namespace, pod),
		fmt.Sprintf(`exits_total{namespace=%q,reason="exit-code",workload="pod/%s"}`, namespace, pod),
		fmt.Sprintf(`other_failures_total{namespace=%q,reason="exit-code-0",workload="pod/%s"}`, namespace, pod),
	}
}

func TestWorkloadHasItsOwnSeriesAfterAWeekOfFailures(t *testing.T) {
	emptyTables(t)
	synctest.Test(t, func(t *testing.T) {
		r, _ := newReporter()
		quiet := failInAllWays(t, r, "bank", "db-0")
		first := failInAllWays(t, r, "ci", "build")
		for i := range 7 * 48 {
			<-time.After(30 * time.Minute)
			failInAllWays(t, r, "ci", fmt.Sprint("build-", i))
		}
		last := failInAllWays(t, r, "shop", "db-0")
		for i := range last {
			if got := [3]float64{value(t, last[i]), value(t, quiet[i]), value(t, first[i])}; got != [3]float64{1, 1, 0} {
				t.Errorf("%s, the series of a quiet namespace and the first one of ci are %v, want 1, 1 and none", last[i], got)
			}
		}
	})
}

func TestFullTableGivesUpOnlyAnIdleSeriesOfTheLargestNamespace(t *testing.T) {
	type step struct {
		after               time.Duration
		namespace, workload string
	}
	// bank and then ci have filled the table, one series each second.
	for name, tc := range map[string]struct {
		bank    int
		steps   []step
		deleted workloadLabels // for the last step, or zero if that gets no series
	}{
		"longest idle":      {1, []step{{minIdle, "shop", "new"}}, workloadLabels{"ci", "1", ""}},
		"same namespace":    {1, []step{{minIdle, "ci", "new"}}, workloadLabels{"ci", "1", ""}},
		"counted again":     {1, []step{{0, "ci", "1"}, {minIdle, "shop", "new"}}, workloadLabels{"ci", "2", ""}},
		"equal namespaces":  {maxSeries / 2, []step{{minIdle, "shop", "new"}}, workloadLabels{"bank", "0", ""}},
		"not idle":          {1, []step{{time.Hour, "shop", "new"}}, workloadLabels{}},
		"only bank is idle": {1, []step{{minIdle - maxSeries*time.Second, "shop", "new"}}, workloadLabels{}},
	} {
		emptyTables(t)
		synctest.Test(t, func(t *testing.T) {
			for i := range maxSeries {
				exitSeries.count(workloadLabels{map[bool]string{true: "bank", false: "ci"}[i < tc.bank], fmt.Sprint(i), ""})
				<-time.After(time.Second)
			}
			var counted bool
			for _, s := range tc.steps {
				<-time.After(s.after)
				counted = exitSeries.count(workloadLabels{s.namespace, s.workload, ""})
			}
			_, stays := exitSeries.counted[tc.deleted]
			if want := (tc.deleted != workloadLabels{}); counted != want || stays || len(exitSeries.counted) != maxSeries {
				t.Errorf("%s: count = %t with %d series, and %v stays: %t; want %t with %d, and false",
					name, counted, len(exitSeries.counted), tc.deleted, stays, want, maxSeries)
			}
		})
	}
}
