// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package modules

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

// hangingFile is a file on a file system that does not answer before end is closed.
type hangingFile struct {
	*os.File
	end <-chan struct{}
}

func (f hangingFile) ReadAt([]byte, int64) (int, error) {
	<-f.end
	return 0, io.ErrUnexpectedEOF
}

func sumOfZeros(size int) string { return fmt.Sprintf("%x", sha256.Sum256(make([]byte, size))) }

func TestHashSkipsHugeFilesAndEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := open(t, storage.MaxModuleSize+1, 100_000, 1, 1)
		start := time.Now()
		got := Hash(t.Context(), []Content{f[0].File, f[1].File, hangingFile{f[2].File, t.Context().Done()}, f[3].File}, start)
		if want := []string{"", sumOfZeros(100_000), "", ""}; !slices.Equal(got, want) || time.Since(start) != 10*time.Second {
			t.Errorf("Hash = %q after %v, want %q after 10s", got, time.Since(start), want)
		}
	})
}

func TestFileThatChangedAfterTheCrashHasNoDigest(t *testing.T) {
	matched := time.Now().Add(-time.Minute)
	for after, want := range map[time.Duration]string{-time.Second: sumOfZeros(1), time.Second: "", time.Hour: sumOfZeros(1)} {
		f := open(t, 1)[0].File
		required.NoError(t, os.Chtimes(f.Name(), time.Time{}, matched.Add(after)))
		if got := Hash(t.Context(), []Content{f}, matched)[0]; got != want {
			t.Errorf("Hash of a file that was modified %v after the crash = %q, want %q", after, got, want)
		}
	}
}
