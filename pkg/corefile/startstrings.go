// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import "strings"

// StartStrings returns the nonempty arguments and then the environment with which the process was
// started, or nil if they are not available. They can contain secrets, and the process can have
// overwritten them.
//
// The kernel puts them between the name of the platform and the path of the executable, after a gap
// of up to 8 KiB; see create_elf_tables in fs/binfmt_elf.c.
func (c *Core) StartStrings() []string {
	const page, maxGap, maxSize = 4 << 10, 8 << 10, 1 << 20
	start := c.process.platform
	end := c.process.path
	if start == 0 || end-start > maxSize || end < start {
		return nil
	}
	b := make([]byte, end-start)
	for at := start; at < end; {
		part := b[at-start:][:min(end-at, page-at%page)]
		inGap := at > start && at < start+maxGap // its pages were never used
		if c.ReadMemory(part, at) != nil && !inGap {
			return nil
		}
		at += uint64(len(part))
	}
	_, rest, _ := strings.Cut(string(b), "\x00")
	return strings.FieldsFunc(rest, func(r rune) bool { return r == 0 })
}
