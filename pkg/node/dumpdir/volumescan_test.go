// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
)

// A scan decides without opening a file that it knows, and must not refuse more because of that.
func TestKnownFileGetsAPlaceWheneverAnUnknownOneDoes(t *testing.T) {
	contents := map[string][]byte{"file": []byte("text"), "log": []byte("text"), "core": core(1000), "cut": core(1000)[:900]}
	getsPlace := func(held, waiting string, c closedFile) bool {
		v := &Volume{Path: t.TempDir(), Settle: time.Hour}
		defer v.Close()
		scan := func() {
			_, err := v.Scan(Selection{Files: []string{"*"}})
			must(t, err)
		}
		for i := range maxHeld {
			write(t, filepath.Join(v.Path, fmt.Sprint(i)), contents[held])
		}
		scan()
		v.Finished(notEnded)
		write(t, filepath.Join(v.Path, "waiting"), contents[waiting])
		for name, kind := range map[string]string{"0": held, "waiting": waiting} {
			if kind == "log" {
				writer, err := os.OpenFile(filepath.Join(v.Path, name), os.O_WRONLY, 0)
				must(t, err)
				t.Cleanup(func() { writer.Close() })
			}
		}
		var stat unix.Stat_t
		must(t, unix.Stat(filepath.Join(v.Path, "waiting"), &stat))
		c.state = stateOf(&stat)
		c.retry = time.Now()
		v.closed["waiting"] = c
		scan()
		return slices.ContainsFunc(v.held, func(d *VolumeFile) bool { return d.Name() == "waiting" })
	}
	for held := range contents {
		for waiting := range contents {
			for _, wasHeld := range []bool{false, true} {
				want := getsPlace(held, waiting, closedFile{wasHeld: wasHeld})
				known := closedFile{wasHeld: wasHeld, selected: true, isFile: waiting == "file" || waiting == "log"}
				if got := getsPlace(held, waiting, known); got != want {
					t.Errorf("a known %s (wasHeld: %t) displaces a %s: %t, want %t", waiting, wasHeld, held, got, want)
				}
			}
		}
	}
}

func TestScansContinueDuringSlowWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d VolumeFile
		scans := 0
		d.ScanWhileReading(func() { scans++ })
		err := d.ScanDuring(2*time.Second, func() error {
			<-time.After(7 * time.Second)
			return io.ErrShortWrite
		})
		if scans != 3 || !errors.Is(err, io.ErrShortWrite) {
			t.Errorf("ScanDuring = %v after %d scans, want the error of the work after 3", err, scans)
		}
	})
}
