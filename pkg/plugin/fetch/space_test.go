// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"io/fs"
	"syscall"
	"testing"
)

func TestEachSystemHasItsOwnErrorsForAFullDisk(t *testing.T) {
	for _, test := range []struct {
		system string
		errno  syscall.Errno
		want   bool
	}{
		{"linux", syscall.ENOSPC, true},
		{"darwin", syscall.EDQUOT, true},
		{"linux", 39, false}, // ENOTEMPTY
		{"windows", 39, true},
		{"windows", 112, true},
		{"windows", 1295, true},
		{"windows", 5, false}, // access is denied
	} {
		if got := lacksSpaceOn(test.system, &fs.PathError{Op: "write", Path: "x.core", Err: test.errno}); got != test.want {
			t.Errorf("error %d on %s counts as a full disk: %t, want %t", int(test.errno), test.system, got, test.want)
		}
	}
}
