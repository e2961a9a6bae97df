// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"errors"
	"iter"

	"example.io/coredump/pkg/storage"
)

// maxRecalled is the number of replaced objects that Recall reads. Each ID stays in the histories
// of ThinnedRememberTime, so evenly spaced ones cover many years.
const maxRecalled = 400

// Recall restores the IDs that the history has forgotten although it counts their crashes, and
// returns their number. No count changes. all is as for Add. replaced contains the objects of the
// namespace with lower numbers, in the order of their keys.
//
// A backup that never deletes brings back the records that gc has removed, and Add would count them
// again. It also brings back the replaced objects, which prove that a crash has been counted. A
// record that a node uploads for the first time is in none of them, however late it is.
func (h *History) Recall(ctx context.Context, b storage.Bucket, replaced []storage.Object, all iter.Seq[storage.Object]) (recalled int, _ error) {
	if len(replaced) == 0 {
		return 0, nil
	}
	unknown := map[string]bool{}
	forgotten := idOf(h.saved.Add(-ThinnedRememberTime)) // only older IDs can be forgotten
	for obj := range all {
		if k, _ := storage.ParseRecordKey(obj.Key); k.ID < forgotten && !h.Contains(k.ID) {
			unknown[k.ID] = true
		}
	}
	n := min(len(replaced), maxRecalled)
	for i := 0; i < n && len(unknown) > 0; i++ {
		earlier, err := Read(ctx, b, h.key.Namespace, h.key.NamespaceUID, replaced[i*len(replaced)/n])
		if errors.Is(err, storage.ErrCorrupt) {
			continue // others can have the same IDs
		}
		if err != nil {
			return recalled, err
		}
		for id := range unknown {
			if h.groups.Recall(&earlier.groups, id) {
				delete(unknown, id)
				recalled++
			}
		}
	}
	return recalled, nil
}
