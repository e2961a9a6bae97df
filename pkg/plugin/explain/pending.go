// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// uploadTime is the time after a crash within which its dump is normally uploaded.
const uploadTime = time.Hour

// IsOverdue reports whether a dump is still pending long after its crash. Only its node can change
// that state, so it remains if the node was removed before the upload.
func IsOverdue(c *v1alpha1.PodCrash, now time.Time) bool {
	return c.Status.Core.State == v1alpha1.CorePending && now.Sub(c.Spec.Process.Time.Time) > uploadTime
}

// NotUploaded describes a pending dump, with words that can follow "the core is". size follows the
// state, with its own punctuation, and can be empty.
//
// For an overdue dump, it names the node. It does not say whether that node is gone, because
// tenants usually cannot read nodes, and an outage of the store also delays uploads.
func NotUploaded(c *v1alpha1.PodCrash, size string, now time.Time) string {
	if !IsOverdue(c, now) {
		return "not uploaded yet" + size
	}
	node := "its node"
	if c.Spec.NodeName != "" {
		node = "node " + c.Spec.NodeName
	}
	return "still not uploaded" + size + "; it is lost if " + node + " is gone"
}

// overdueNote returns a sentence about the first overdue one of the offered dumps, or "".
func overdueNote(now time.Time, dumps ...v1alpha1.PodCrash) string {
	i := slices.IndexFunc(dumps, func(d v1alpha1.PodCrash) bool { return IsOverdue(&d, now) })
	if i < 0 {
		return ""
	}
	d := &dumps[i]
	return "The " + cmp.Or(crash.DumpLabel(d.Spec.Capture), "dump") + " is " + NotUploaded(d, "", now) + "."
}
