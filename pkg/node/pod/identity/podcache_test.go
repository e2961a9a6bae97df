// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestDeletedPodsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPodCache(KubernetesOptions{})
		remove := func(name string, containers ...container) {
			if err := c.Delete(&pod{Namespace: "team", Name: name, UID: name, Containers: containers}); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Second)
		}
		for i := range maxDeleted + 10 {
			remove(fmt.Sprint(i))
		}
		if len(c.pods) != maxDeleted || c.byUID("9") != nil {
			t.Errorf("%d deleted pods", len(c.pods))
		}
		time.Sleep(deletedRetention)
		remove("last")
		if len(c.pods) != 1 {
			t.Errorf("a day later: %d deleted pods", len(c.pods))
		}
		for i := range 100 {
			remove(fmt.Sprint("large-", i), container{Name: "c", Image: strings.Repeat("x", 300<<10)})
		}
		if len(c.pods) != maxDeletedBytes/(300<<10) || c.byUID("large-99") == nil {
			t.Errorf("%d large deleted pods", len(c.pods))
		}
	})
}

// The response of a request may arrive after the watch has reported that the pod was deleted.
func TestDeletedPodStaysDeleted(t *testing.T) {
	c := newPodCache(KubernetesOptions{})
	must(t, c.Delete(&pod{UID: "u1"}))
	if c.addFetched(&pod{UID: "u1"}); c.byUID("u1").Deleted.IsZero() {
		t.Error("the pod exists again")
	}
}
