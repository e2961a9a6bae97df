// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"example.io/coredump/test/required"
)

// MinFreeBytes is that of a far larger disk, over which this file system was mounted.
func TestPercentageAppliesToThePresentFileSystem(t *testing.T) {
	dir := required.MemoryDir(t)
	// PercentOf rounds down, so 100% would leave some bytes of an empty file system.
	required.NoError(t, os.WriteFile(filepath.Join(dir, "other"), []byte("data"), 0o600))
	s, err := Open(filepath.Join(dir, "spool"))
	required.NoError(t, err)
	defer s.Close()
	for percent, want := range map[int]bool{0: false, 1: true, 100: false} {
		free, err := s.FreeSpace(Quota{MinFreeBytes: math.MaxInt64, MinFreePercent: percent})
		if err != nil || free.Bytes > 0 != want {
			t.Errorf("with %d%%, FreeSpace = %+v, %v, want free bytes: %t", percent, free, err, want)
		}
	}
}
