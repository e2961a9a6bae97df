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

// gcore writes the header of a core last, so its file looks unrelated until it is finished.
func TestIdleVolumeFindsADumpThatGetsItsHeaderLast(t *testing.T) {
	v := &Volume{Path: t.TempDir()}
	file := filepath.Join(v.Path, "core.1")
	write(t, file, nil)
	waitForClock(t, t.TempDir())
	must(t, os.WriteFile(file, make([]byte, 1000), 0o600))
	dir, err := os.Stat(v.Path)
	must(t, err)
	synctest.Test(t, func(t *testing.T) {
		<-time.After(time.Until(dir.ModTime().Add(timeResolution + time.Nanosecond)))
		scanAndLeave(t, v)
		must(t, os.WriteFile(file, core(2000), 0o600))
		if scanAndLeave(t, v) == "" {
			t.Error("the next scan finds nothing, want the dump")
		}
	})
}
