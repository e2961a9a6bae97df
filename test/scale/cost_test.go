// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/health"
	"example.io/coredump/pkg/storage/drivers"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

func TestMonthOfChecksIsWhatAnIdleNodeSends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests := make(chan storagetest.Op, 100_000)
		node := &health.Health{Store: &storagetest.Faulty{Bucket: &storagetest.Memory{}, Before: func(op storagetest.Op, _ string) error {
			requests <- op
			return nil
		}}}
		go node.WatchStore(t.Context())
		const days = 10
		<-time.After(days * Day)
		got := float64(len(requests)) * float64(Month/Day) / days * ListPrice
		if want := MonthOfChecks(1); got < 0.8*want || got > 1.25*want { // the pauses are 22 to 26 hours
			t.Errorf("an idle node costs $%.4f a month, want about $%.4f", got, want)
		}
	})
}

// An API server without clients sends nothing; package apiserver tests that.
func TestManualHasTheCostOfAnIdleInstallation(t *testing.T) {
	b := newBucket(&Cluster{UID: "cluster"}, currentPace, time.Now())
	s3 := NewServer(b)
	server := httptest.NewTestServer(t, s3)
	server.Start()
	new(storagetest.S3).SetenvOf(t, "unchecked", "unchecked")
	store, err := drivers.Open(t.Context(), "s3://dumps?endpoint="+server.URL)
	required.NoError(t, err)
	flags := []string{"--max-age=30d", "--max-bytes=2Ti", "--gone-namespace-grace=7d", "--max-records-per-group=20"}
	required.NoError(t, b.runHourly(t.Context(), store, 1, flags)) // the first run also saves the limits
	s3.Take()
	required.NoError(t, b.runHourly(t.Context(), store, 1, flags))
	gc, _ := s3.Take()

	manual, err := os.ReadFile("../../docs/performance.md")
	required.NoError(t, err)
	for name, nodes := range map[string]int{"100": 100, "5,000": 5000} {
		row := fmt.Sprintf("| %s | $%.2f |", name, MonthOfChecks(nodes)+gc.MonthOfGC())
		if !strings.Contains(string(manual), row) {
			t.Errorf("docs/performance.md lacks the row %q; a run of gc sends %+v", row, gc)
		}
	}
}
