// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/klog/v2"
	"k8s.io/klog/v2/ktesting"
)

func TestWorkFailsAfterFiveMinutesWithOnlyErrors(t *testing.T) {
	// Each letter is a minute that ends with an error (e), a success (s) or no result (.).
	for _, tc := range []struct{ results, unready string }{
		{"eeeeeeee", ".....UUU"},
		{"eeeeeese", ".....U.."},
		{"eeeeseeeee", ".........."},
		{"e.e.e.e", "......U"},
		{"eeeeee....", ".....UUU.."},
		{"eee....eee", ".........."},
		{"e.........", ".........."},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := &Components{}
			add := c.Track(ComponentRecords)
			got := ""
			for _, result := range tc.results {
				synctest.Sleep(time.Minute)
				if result != '.' {
					add(t.Context(), map[rune]error{'e': errors.New("full")}[result])
				}
				got += map[bool]string{true: ".", false: "U"}[c.Err() == nil]
			}
			if got != tc.unready {
				t.Errorf("with the results %s, the node is unready in the minutes %s, want %s", tc.results, got, tc.unready)
			}
		})
	}
}

func TestFailingWorkIsLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logger := ktesting.NewLogger(t, ktesting.NewConfig(ktesting.BufferLogs(true)))
		ctx := klog.NewContext(t.Context(), logger)
		c := &Components{}
		add := c.Track(ComponentKubeAPI)
		for range 7*60 + 30 {
			add(ctx, errors.New("forbidden"))
			time.Sleep(time.Second)
		}
		lines := strings.Split(strings.TrimSpace(logger.GetSink().(ktesting.Underlier).GetBuffer().String()), "\n")
		const want = `err="for 7 minutes: forbidden" component="kube-apiserver"`
		if len(lines) != 3 || !strings.Contains(lines[2], want) {
			t.Errorf("the log is %q, want three lines, the last with %s", lines, want)
		}
		if got, want := c.Err().Error(), "kube-apiserver: for 7 minutes: forbidden"; got != want {
			t.Errorf("Err() = %q, want %q", got, want)
		}
	})
}
