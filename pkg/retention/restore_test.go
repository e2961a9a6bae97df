// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"maps"
	"testing"
	"time"

	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// A daily backup never deletes, like "aws s3 sync" without --delete. After its restore, a node
// uploads an old crash for the first time.
func TestRestoredBackupWithRemovedRecordsHasTheRightCounts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		policy       Policy
		days, perDay int
	}{
		"thinned":        {thinning, 25, 24},
		"not thinned":    {Policy{MaxCountedAge: 30 * day, MaxCrashAge: 365 * day}, 70, 3},
		"many histories": {Policy{Limits: thinning.Limits, MaxCountedAge: 30 * day}, 450, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inDecember(t, func(t *testing.T) {
				original := &storagetest.Memory{}
				backup := map[string]string{}
				for range c.days {
					uploadLoop(t, original, c.perDay, nil)
					time.Sleep(day)
					maps.Copy(backup, original.Content())
					collectShop(t, original, c.policy)
				}
				maps.Copy(backup, original.Content())
				restored := &storagetest.Memory{}
				for key, data := range backup {
					storagetest.Put(t, restored, key, []byte(data))
				}
				late := loopCrash()
				late.Spec.Process.Time.Time = time.Now().Add(-20*day - time.Hour)
				uploadCrash(t, original, late)
				uploadCrash(t, restored, late)
				for run := range 3 {
					collectShop(t, original, c.policy)
					collectShop(t, restored, c.policy)
					if got, want := groupsAsJSON(t, restored), groupsAsJSON(t, original); got != want {
						t.Fatalf("after run %d, the restored groups are\n%s\nwant\n%s", run, got, want)
					}
					time.Sleep(9 * day)
				}
				if got, want := counted(t, restored, "shop", "s-1"), int64(c.days*c.perDay+1); got != want {
					t.Errorf("the restored bucket counts %d crashes, want %d with the late one", got, want)
				}
				histories := 0
				for range restored.List(t.Context(), history.Prefix+"shop/", "") {
					histories++
				}
				if histories != 1 {
					t.Errorf("%d histories remain, want one", histories)
				}
			})
		})
	}
}

// The numbers begin again after the deletion, so the backup has a later history with a lower one.
func TestBackupFromBeforeTheDeletionOfAHistoryLosesNoCrash(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		for range 5 {
			uploadLoop(t, b, 10, nil)
			collectShop(t, b, Policy{})
		}
		deleted := history.Key{Namespace: "shop", NamespaceUID: "s-1", Number: 5}.String()
		data := storagetest.Read(t, b, deleted)
		_, err := b.Delete(t.Context(), deleted)
		required.NoError(t, err)
		uploadLoop(t, b, 4, nil)
		time.Sleep(20 * day)
		collectShop(t, b, Policy{})
		storagetest.Put(t, b, deleted, data)
		collectShop(t, b, Policy{})
		if got := counted(t, b, "shop", "s-1"); got != 54 {
			t.Errorf("the restored bucket counts %d crashes, want 54", got)
		}
	})
}
