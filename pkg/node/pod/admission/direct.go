// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import "time"

// maxFailedDirect limits the failed direct uploads of a workload in an hour. Each has held its
// container for some seconds without a result.
const maxFailedDirect = 3

// AllowsDirect reports whether a workload can get another attempt of a direct upload.
func (a *Admitter) AllowsDirect(w Workload) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	workload := a.workloads[w]
	return workload == nil || workload.expired(time.Now()) || workload.FailedDirect < maxFailedDirect
}

// DirectFailed counts a direct upload that has failed.
func (a *Admitter) DirectFailed(w Workload) {
	a.mu.Lock()
	defer a.mu.Unlock()
	workload, _ := a.windows(w)
	workload.FailedDirect++
	a.changed = true
}
