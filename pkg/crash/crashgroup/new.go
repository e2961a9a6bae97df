// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import "time"

// BeganRecently reports whether a failure without a group is as young as a new group.
func BeganRecently(began, now time.Time) bool { return now.Sub(began) < newFor }
