// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"io"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/sparse"
)

// TruncateCore applies Limits.MaxSize and Limits.CutSize to the core of a finished entry, and
// changes its outcome o. Holes do not count, like unused memory during a capture. Unlike a capture,
// it keeps the beginning of the core, which lacks the stacks if it has the kernel's order.
func TruncateCore(e *spool.Entry, o *spool.Outcome, maxSize, cutSize int64) error {
	core, err := e.OpenCore()
	if err != nil {
		return err
	}
	defer core.Close()
	used, err := sparse.DataSize(core)
	if err != nil || used <= maxSize {
		return err
	}
	head := corefile.NewParser()
	defer head.Close()
	if _, err := io.Copy(head, io.NewSectionReader(core, 0, maxHeaders)); err != nil {
		return err
	}
	return e.Truncate(o, min(o.Size, max(min(maxSize, cutSize), head.HeadEnd())))
}
