// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
)

// searchFactor times Logs.Bytes are read, to find the beginning of a long stack trace.
const searchFactor = 4

// omitted replaces the lines that exceed the limits, such as the middle of a stack trace.
const omitted = "(lines omitted)\n"

// Logs reads the logs of containers. Their path is
// <namespace>_<pod>_<uid>/<container>/<restarts>.log, and their format that of the CRI. Tenants
// control the content.
type Logs struct {
	// Root is the directory of the logs in the file system of this program. If it is empty, no
	// log is read. On the host, the path is kubeletLogs.
	Root string
	// Docker is the directory of the containers of Docker. If it is not empty, the logs are read
	// there; see docker.go.
	Docker string
	// Lines and Bytes limit the log in a crash context.
	Lines, Bytes int
}

// Enabled reports whether any log is read.
func (l Logs) Enabled() bool { return l.Root != "" && l.Lines > 0 && l.Bytes > 0 }

// tail returns the last lines of the log of a container. Each line starts with its time and stream.
// It returns nothing if there is no log. It does not follow links.
func (l Logs) tail(id cgroup.ID, c identity.Container) ([]byte, error) {
	log, err := l.readTail(id, c)
	if errors.Is(err, ErrLogRemoved) {
		return nil, nil
	}
	return log, err
}

// readTail is like tail, but can return ErrLogRemoved.
func (l Logs) readTail(id cgroup.ID, c identity.Container) ([]byte, error) {
	lines, err := l.readLines(id, c)
	if len(lines) == 0 {
		return nil, err
	}
	return l.join(lines), nil
}

// readLines returns the lines at the end of the log of a container. They can exceed the limits.
func (l Logs) readLines(id cgroup.ID, c identity.Container) ([][]byte, error) {
	f, err := l.locate(id, c)
	if f == nil {
		return nil, err
	}
	defer f.root.Close()
	last, err := l.readEnd(f.root, f.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, f.missing
	}
	if err != nil {
		return nil, err
	}
	lines := parseCRILog(last)
	if len(lines) < l.Lines && f.rotated != "" { // the log may have been rotated recently
		if older, err := l.readEnd(f.root, f.rotated); err == nil {
			lines = parseCRILog(append(older, last...))
		}
	}
	return lines, nil
}

// join returns the last lines that are within the limits. If a long stack trace would displace the
// error before it, a fifth of the limits is for the lines around that error.
func (l Logs) join(lines [][]byte) []byte {
	all := l.last(lines)
	start := lastwords.Start(lines)
	if start >= len(lines)-bytes.Count(all, []byte("\n")) {
		return all
	}
	var head []byte
	end := max(start-l.Lines/50, 0)
	if len(bytes.Join(lines[end:start+1], nil)) > l.Bytes/10 { // long lines before the error must not displace it either
		end = start
	}
	rest := l
	for ; end < len(lines) && l.Lines-rest.Lines < l.Lines/5 && len(head)+len(lines[end]) < l.Bytes/5; end++ {
		head = append(append(head, lines[end]...), '\n')
		rest.Lines--
	}
	rest.Lines--
	rest.Bytes -= len(head) + len(omitted)
	if len(head) == 0 || rest.Bytes <= 0 {
		return all
	}
	return slices.Concat(head, []byte(omitted), rest.last(lines[end:]))
}

// last returns the last lines that are within the limits.
func (l Logs) last(lines [][]byte) []byte {
	size := 0
	first := len(lines)
	for first > 0 && len(lines)-first < l.Lines && size+len(lines[first-1])+1 <= l.Bytes {
		first--
		size += len(lines[first]) + 1
	}
	if first == len(lines) && first > 0 {
		line := lines[first-1] // longer than l.Bytes
		return append(bytes.Clone(line[len(line)-l.Bytes+1:]), '\n')
	}
	return asText(lines[first:])
}

// asText joins lines, and ends each with a newline.
func asText(lines [][]byte) (text []byte) {
	for _, line := range lines {
		text = append(append(text, line...), '\n')
	}
	return text
}

// readEnd returns the complete lines at the end of a file.
func (l Logs) readEnd(root *os.File, name string) ([]byte, error) {
	f, end, err := openLog(root, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size := searchFactor * int64(l.Bytes)
	from := max(0, end-size)
	data, err := io.ReadAll(io.NewSectionReader(f, from, size))
	if err != nil {
		return nil, err
	}
	if from > 0 {
		_, data, _ = bytes.Cut(data, []byte("\n"))
	}
	return data, nil
}
