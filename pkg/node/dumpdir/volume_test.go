// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"example.io/coredump/pkg/node/publish/upload"
)

// scanAndLeave scans a volume once, closes its dumps, and returns the version of the last one.
func scanAndLeave(t *testing.T, v *Volume) (version string) {
	t.Helper()
	_, err := v.Scan("")
	must(t, err)
	for _, d := range v.Finished() {
		version = d.Version()
		v.Leave(d, time.Time{})
	}
	return version
}

func TestVolumeKnowsWhetherAScanCanHaveMissedADump(t *testing.T) {
	for _, test := range []struct {
		dumps, others int
		want          bool
	}{{maxHeld - 1, 0, true}, {maxHeld + 1, 0, false}, {1, MaxVolumeFiles, false}} {
		v := &Volume{Path: t.TempDir()}
		for i := range test.dumps {
			write(t, filepath.Join(v.Path, fmt.Sprint("core", i)), core(1000))
		}
		for i := range test.others {
			write(t, filepath.Join(v.Path, fmt.Sprint(i)), nil)
		}
		written := time.Now()
		scanAndLeave(t, v)
		if got := v.HandledUntil(written); got != test.want {
			t.Errorf("with %d dumps and %d other files, HandledUntil = %t, want %t", test.dumps, test.others, got, test.want)
		}
	}
}

func TestVolumeRemovesOnlyAnUnchangedDump(t *testing.T) {
	for name, change := range map[string]func(name string) error{
		"unchanged":   nil,
		"overwritten": func(name string) error { return os.WriteFile(name, core(2000), 0o600) },
		"changed with its old time": func(name string) error {
			old, err := os.Stat(name)
			return errors.Join(err, os.WriteFile(name, make([]byte, 1000), 0o600), os.Chtimes(name, time.Time{}, old.ModTime()))
		},
		"open for writing": func(name string) error {
			f, err := os.OpenFile(name, os.O_WRONLY, 0)
			t.Cleanup(func() { f.Close() })
			return err
		},
	} {
		v := &Volume{Path: t.TempDir()}
		file := filepath.Join(v.Path, "core")
		write(t, file, core(1000))
		version := scanAndLeave(t, v)
		var want error
		if change != nil {
			waitForClock(t, t.TempDir())
			must(t, change(file))
			want = upload.ErrChanged
		}
		err := v.Remove(version)
		if _, missing := os.Stat(file); !errors.Is(err, want) || (missing == nil) != (want != nil) {
			t.Errorf("%s: Remove = %v, and Stat = %v; want the error %v, and the file only with an error", name, err, missing, want)
		}
	}
}
