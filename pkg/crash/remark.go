// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import "example.io/coredump/pkg/apis/coredump/v1alpha1"

// FormatRemark explains why the end of a process by a signal does not count as a crash. It returns
// "" for crashes and snapshots.
func FormatRemark(p *v1alpha1.Process) string {
	switch {
	case p.Echo:
		return "This is an echo, not a crash: the process only repeated the signal that ended its child."
	case p.Stopped:
		return "This is a stop, not a crash: the kubelet was stopping the container, and this is its stop signal."
	}
	return ""
}
