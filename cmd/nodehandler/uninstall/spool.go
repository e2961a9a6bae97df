// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package uninstall

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/spool"
)

// printRemaining prints the first entries of a directory on the host, if it was not removed.
func (o *options) printRemaining(out io.Writer, dir string) error {
	const maxNames = 5
	entries, err := os.ReadDir(filepath.Join(o.hostRoot, dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if len(entries) == 0 {
		fmt.Fprintf(out, kept+"%s: it is a mount point\n", dir)
		return nil
	}
	var names []string
	for _, e := range entries[:min(len(entries), maxNames)] {
		names = append(names, strconv.QuoteToASCII(e.Name()))
	}
	if n := len(entries) - maxNames; n > 0 {
		names = append(names, fmt.Sprintf("%d more", n))
	}
	fmt.Fprintf(out, kept+"%s: it contains %s\n", dir, strings.Join(names, ", "))
	return nil
}

// removeSpools removes the files of the node handler from the dump directory. Without purge, it
// keeps dumps, quarantined files and crash records that are not stored, and returns their numbers.
func removeSpools(dir string, purge bool) (left map[string]int, err error) {
	current, quarantine := filepath.Join(dir, dumpdir.SpoolDir), filepath.Join(dir, dumpdir.QuarantineDir)
	unsafe, err := spool.Unsafe(current)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	left = map[string]int{}
	for _, path := range append(unsafe, current, quarantine) {
		if purge {
			err = os.RemoveAll(path)
		} else if path != quarantine {
			err = removeUnlessWaiting(path, left)
		}
		if err != nil {
			return nil, err
		}
	}
	return left, removeEmpty(quarantine, dir)
}

// removeUnlessWaiting removes a spool, unless it has dumps or records. It adds those to left.
func removeUnlessWaiting(path string, left map[string]int) error {
	waiting := 0
	for state, what := range map[string]string{"incoming": "dumps", "ready": "dumps", "aside": "dumps", "records": "crash records"} {
		entries, err := os.ReadDir(filepath.Join(path, state))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		left[what] += len(entries)
		waiting += len(entries)
	}
	if waiting > 0 {
		return nil
	}
	return os.RemoveAll(path)
}

// removeEmpty removes files and empty directories. It ignores directories that contain files or are
// mount points, also in a read-only root file system (EROFS).
func removeEmpty(names ...string) error {
	for _, name := range names {
		err := os.Remove(name)
		switch {
		case err == nil, errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTEMPTY), errors.Is(err, syscall.EBUSY), errors.Is(err, syscall.EROFS):
		default:
			return err
		}
	}
	return nil
}
