// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import "strings"

// StartStrings returns the nonempty arguments and then the environment with which the process was
// started, or nil if they are not all available or exceed 1 MiB. They can contain secrets, and the
// process can have overwritten them.
func (c *Core) StartStrings() []string {
	all, complete, _ := c.startStrings(1 << 20)
	if !complete {
		return nil
	}
	return all
}

// RemainingStartStrings is like StartStrings, but returns those that a truncated core still has,
// whatever their size. It fails only if the file cannot be read.
func (c *Core) RemainingStartStrings() ([]string, error) {
	all, _, err := c.startStrings(8 << 20) // execve(2) accepts up to 6 MiB
	return all, err
}

// CommandLine returns the copy of the arguments in the notes, with spaces between them. It ends
// after 79 bytes, even within an argument; see fill_psinfo in fs/binfmt_elf.c.
func (c *Core) CommandLine() string { return c.process.args }

// startStrings reads the strings if they have at most maxSize bytes. The kernel puts them between
// the name of the platform and the path of the executable, after a gap of up to 8 KiB; see
// create_elf_tables in fs/binfmt_elf.c.
func (c *Core) startStrings(maxSize uint64) (all []string, complete bool, err error) {
	const page, maxGap = 4 << 10, 8 << 10
	start := c.process.platform
	end := c.process.path
	if start == 0 || end-start > maxSize || end < start {
		return nil, false, nil
	}
	b := make([]byte, end-start)
	complete = true
	for at := start; at < end; {
		part := b[at-start:][:min(end-at, page-at%page)]
		n := c.available(c.segments.region(at, uint64(len(part))))
		err := c.ReadMemory(part[:n], at)
		if err != nil && c.held == nil { // the file has these bytes
			return nil, false, err
		}
		inGap := at > start && at < start+maxGap // its pages were never used
		complete = complete && (err == nil && n == len(part) || inGap)
		at += uint64(len(part))
	}
	_, rest, _ := strings.Cut(string(b), "\x00")
	return strings.FieldsFunc(rest, func(r rune) bool { return r == 0 }), complete, nil
}
