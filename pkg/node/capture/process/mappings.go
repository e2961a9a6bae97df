// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bufio"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
)

// mapping is a line of /proc/<pid>/maps; see proc_pid_maps(5).
type mapping struct {
	start, end, offset  uint64
	permissions         string // such as rw-p
	device, inode, path string // the device is major:minor in decimal
}

func (m mapping) exec() bool { return strings.Contains(m.permissions, "x") }

// data reports whether the mapping is private and writable.
func (m mapping) data() bool { return m.permissions == "rw-p" }

// parseMapping reports false if the line does not describe a mapping.
func parseMapping(line string) (m mapping, ok bool) {
	var fields [5]string // addresses, permissions, offset, device, inode
	for i := range fields {
		fields[i], line, _ = strings.Cut(line, " ")
	}
	first, last, _ := strings.Cut(fields[0], "-")
	start, err1 := strconv.ParseUint(first, 16, 64)
	end, err2 := strconv.ParseUint(last, 16, 64)
	offset, err3 := strconv.ParseUint(fields[2], 16, 64)
	device, ok := decimalDevice(fields[3])
	m = mapping{start, end, offset, fields[1], device, fields[4], strings.TrimLeft(line, " ")}
	return m, ok && err1 == nil && err2 == nil && err3 == nil && len(m.permissions) == 4
}

// fileMappings returns the mappings of files in maps, sorted by address.
func fileMappings(maps io.Reader) iter.Seq[mapping] {
	return func(yield func(mapping) bool) {
		for line := range readableLines(maps) {
			if m, ok := parseMapping(line); ok && m.inode != "0" && m.path != "" && !yield(m) {
				return
			}
		}
	}
}

// maxLine limits a line of a file in /proc. The paths in it can be longer than PATH_MAX.
const maxLine = 64 << 10

// readableLines returns the lines of a file in /proc, up to an error or a line above maxLine.
func readableLines(file io.Reader) iter.Seq[string] {
	return func(yield func(string) bool) {
		lines := bufio.NewScanner(file)
		lines.Buffer(nil, maxLine)
		for lines.Scan() {
			if !yield(lines.Text()) {
				return
			}
		}
		_ = lines.Err() // if a line is missing, its file is not opened, and the stack trace reports that
	}
}

// decimalDevice converts a device from the format of maps (hexadecimal) to that of mountinfo.
func decimalDevice(s string) (string, bool) {
	major, minor, _ := strings.Cut(s, ":")
	a, err1 := strconv.ParseUint(major, 16, 32)
	b, err2 := strconv.ParseUint(minor, 16, 32)
	return fmt.Sprintf("%d:%d", a, b), err1 == nil && err2 == nil
}
