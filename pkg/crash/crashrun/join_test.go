// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrun

import (
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// This is row 1 of "A run with two failures" in docs/reference/exits.md. The tests of the plugin
// have the other rows.
func TestExitCodeOfASignalOutweighsOtherCauses(t *testing.T) {
	finished := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		process    v1alpha1.Process
		setupError time.Time
		code       int32
	}{
		"SIGQUIT of a child":     {process: v1alpha1.Process{PID: 7, Signal: 3}, code: 131},
		"process that entered":   {process: v1alpha1.Process{PID: 7, Signal: 11, Entered: true}, code: 139},
		"later error of a setup": {process: v1alpha1.Process{PID: 7, Signal: 11}, setupError: finished, code: 139},
	} {
		core := &v1alpha1.PodCrash{}
		core.Spec.Process = c.process
		core.Spec.Process.Time.Time = finished.Add(-3 * time.Second)
		for code, want := range map[int32]Join{c.code: OwnRun, 1: Beside} {
			end := End{Started: finished.Add(-time.Minute), Finished: finished, Code: code, SetupError: c.setupError}
			if got := end.Join(core, false, finished); got != want {
				t.Errorf("%s, then exit code %d: Join = %d, want %d", name, code, got, want)
			}
		}
	}
}
