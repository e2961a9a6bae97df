// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"

	"example.io/coredump/pkg/node/linux/procfs"
	"example.io/coredump/pkg/node/spool"
)

// Files are the files of /proc/<pid> that can be stored with a dump. The last two can contain
// secrets. The kernel reads them from the memory of the process, which the process can make slow
// (userfaultfd, FUSE).
var Files = []string{"limits", "status", "maps", "auxv", "mountinfo", "fd", threadsFile, "cmdline", "environ"}

// DefaultFiles are the files that are stored by default. Breakpad's core2md needs auxv and maps.
var DefaultFiles = []string{"limits", "status", "maps", "auxv", "mountinfo", "fd", threadsFile}

const (
	// maxProcFile is the maximum size of a file in bytes, enough for about 10,000 mappings in maps.
	maxProcFile = 2 << 20
	// maxFDs is the maximum number of open files that are listed.
	maxFDs = 1024
	// truncated is the last line of a file that lacks its end because of a limit.
	truncated = "(truncated)\n"
)

// StatusFile is the only file that the node handler needs for its decision, because it contains the
// groups of the process. The other files are written only if the dump is kept.
const StatusFile = "status"

// SaveFiles writes files of /proc/<pid> to context/proc in an entry, except those that cannot be
// read. Values of environment variables are redacted unless environValues is true. SaveFiles
// returns after readTimeout at the latest; files that are read later are still added.
func (p *Process) SaveFiles(e *spool.Entry, names []string, environValues bool) {
	p.read(func() {
		for _, name := range names {
			if slices.Contains(Files, name) { // others are from the configuration of a newer version
				_ = p.saveFile(e, name, environValues)
			}
		}
	})
}

func (p *Process) saveFile(e *spool.Entry, name string, environValues bool) error {
	to := spool.ProcDir + "/" + name
	if name == "environ" {
		b, err := p.Read(name, maxProcFile/16)
		if err != nil {
			return err
		}
		if !environValues {
			b = redact(b)
		}
		return e.WriteFile(to, b)
	}
	if name == threadsFile {
		b, err := p.threadNames()
		if err != nil {
			return err
		}
		return e.WriteFile(to, b)
	}
	from, err := procfs.Open(p.thread, name)
	if err != nil {
		return err
	}
	defer from.Close()
	f, err := e.Create(to)
	if err != nil {
		return err
	}
	defer f.Close()
	if name == "fd" {
		return p.writeOpenFiles(f, from)
	}
	// The struct hides ReadFrom, which would try system calls that files in /proc do not support.
	const limit = maxProcFile - int64(len(truncated)) - 1
	if _, err = io.Copy(struct{ io.Writer }{f}, io.LimitReader(from, limit)); err != nil {
		return err
	}
	if n, _ := from.Read(make([]byte, 1)); n > 0 {
		_, err = io.WriteString(f, "\n"+truncated)
	}
	return err
}

// writeOpenFiles writes a line for each open file with its number and its target. The target is
// quoted, because the process controls it. writeOpenFiles stops before maxProcFile: a path has up
// to 4 KiB, and four times that when it is quoted.
func (p *Process) writeOpenFiles(to io.Writer, dir *os.File) error {
	names, err := dir.Readdirnames(maxFDs + 1)
	if err != nil && err != io.EOF {
		return err
	}
	out := bufio.NewWriterSize(to, 32<<10)
	size := len(truncated)
	for i, name := range names {
		target, err := readLink(p.thread, "fd/"+name)
		if err != nil {
			continue
		}
		line := fmt.Sprintf("%s %q\n", name, target)
		if size += len(line); size > maxProcFile || i == maxFDs {
			_, _ = out.WriteString(truncated) // Flush returns the error
			break
		}
		if _, err := out.WriteString(line); err != nil {
			return err
		}
	}
	return out.Flush()
}

// redact replaces the values in an environment. It drops entries without a name.
func redact(environ []byte) []byte {
	var b bytes.Buffer
	for v := range bytes.SplitSeq(environ, []byte{0}) {
		if name, _, ok := bytes.Cut(v, []byte{'='}); ok {
			b.Write(name)
			b.WriteString("=<redacted>\x00")
		}
	}
	return b.Bytes()
}
