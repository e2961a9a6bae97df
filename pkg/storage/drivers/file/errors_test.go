// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"example.io/coredump/pkg/storage"
)

func TestFullDiskOrQuotaReturnsErrFull(t *testing.T) {
	for _, errno := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		if err := fail("put", "ns/key", &fs.PathError{Op: "write", Err: errno}); !errors.Is(err, storage.ErrFull) {
			t.Errorf("%v becomes %v, want ErrFull", errno, err)
		}
	}
}
