// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

func TestThinningKeepsALogOfEachPodThatKeepsARecord(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		keys := uploadLoop(t, b, 12, func(i int, c *v1alpha1.PodCrash) {
			c.Spec.PodName = fmt.Sprint("web-", i/4)
			c.Labels = map[string]string{"controller-revision-hash": "a"}
		})
		for _, i := range []int{0, 1, 4, 5, 8, 9} {
			storagetest.Put(t, b, keys[i].Log(), []byte("log"))
		}
		for range 3 {
			time.Sleep(day)
			collectShop(t, b, thinning)
		}
		wantRecords(t, b, keys, 0, 1, 3, 4, 5, 7, 8, 9, 10, 11)
	})
}

// A run lists only the oldest records of a large directory. The later logs are no orphans.
func TestLogsBeyondAShortenedListOfRecordsStay(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		keys := uploadLoop(t, b, 6, nil)
		for _, k := range keys {
			storagetest.Put(t, b, k.Log(), []byte("log"))
		}
		_, err := b.Delete(t.Context(), keys[0].Record())
		required.NoError(t, err)
		time.Sleep(2 * day)
		p := Policy{OrphanGrace: day}
		s := &Sweep{Bucket: b, Policy: p, Limits: history.Limits{MaxCrashes: 2}}
		s.Begin(t.Context(), largeInventory(t, b), &Plan{Policy: p, Now: time.Now()})
		_, plan, err := s.Run(t.Context())
		required.NoError(t, err)
		if got := plan.Logs.Actions; CountCrashes(got).N != 1 || got[0].Records[0].ID() != keys[0].ID {
			t.Errorf("the plan removes %d logs, want only the one without a record", CountCrashes(got).N)
		}
	})
}
