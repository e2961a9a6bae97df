// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestIdleVolumeDelaysOnlyADumpThatOverwritesAnUnrelatedFile(t *testing.T) {
	later := time.Now().Add(time.Hour) // than the times of the files
	for name, delayed := range map[string]bool{"new": false, "empty": false, "refused": false, "retry": false, "unrelated": true} {
		v := &Volume{Path: t.TempDir()}
		write(t, filepath.Join(v.Path, "empty"), nil)
		write(t, filepath.Join(v.Path, "refused"), core(1000))
		write(t, filepath.Join(v.Path, "unrelated"), []byte("text"))
		waitForClock(t, t.TempDir())
		synctest.Test(t, func(t *testing.T) {
			<-time.After(time.Until(later))
			if refused := scanAndLeave(t, v); name == "retry" {
				v.Retry(refused, time.Now())
			} else {
				must(t, os.WriteFile(filepath.Join(v.Path, name), core(2000), 0o600))
			}
			if delayed {
				if scanAndLeave(t, v) != "" || v.HandledUntil(later) {
					t.Errorf("%s: the next scan finds the dump or claims to be complete, want neither", name)
				}
				<-time.After(listInterval)
			}
			if scanAndLeave(t, v) == "" {
				t.Errorf("%s: the scan finds nothing, want the dump", name)
			}
		})
	}
}
