// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage/storagetest"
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
		wantRecords(t, b, keys, 0, 1, 3, 5, 7, 9, 10, 11)
	})
}
