// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"syscall"

	"example.io/coredump/pkg/util/bytesize"
)

// These are errors of Windows; see winerror.h. Its ENOSPC is an invention of Go, and never occurs.
const (
	errorHandleDiskFull    = syscall.Errno(39)
	errorDiskFull          = syscall.Errno(112)
	errorDiskQuotaExceeded = syscall.Errno(1295)
)

// LacksSpace reports whether a full file system or a disk quota has caused an error.
func LacksSpace(err error) bool { return lacksSpaceOn(runtime.GOOS, err) }

func lacksSpaceOn(system string, err error) bool {
	if errors.Is(err, ErrNoSpace) {
		return true
	}
	if system == "windows" {
		return errors.Is(err, errorDiskFull) || errors.Is(err, errorHandleDiskFull) || errors.Is(err, errorDiskQuotaExceeded)
	}
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// checkSpace returns ErrNoSpace unless the file system of f has at least need free bytes.
func checkSpace(f *os.File, need int64) error {
	free, ok := freeBytes(f)
	if !ok || free >= need {
		return nil
	}
	return fmt.Errorf("%w: about %s needed, %s free", ErrNoSpace, bytesize.Phrase(need), bytesize.Phrase(free))
}

// localError converts an error of a local file to ErrNoSpace if the file system is full.
func localError(err error) error {
	if LacksSpace(err) && !errors.Is(err, ErrNoSpace) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return err
}
