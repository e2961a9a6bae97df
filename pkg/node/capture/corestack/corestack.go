// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package corestack runs the program corestack, which finds the stack traces of a crashed process.
// It parses the core and the files of the process without any permissions. If it crashes or hangs,
// the dump has no stack traces.
//
// corepipe starts it, so that crashes have stack traces while the node handler is stopped. The
// files of the program can disappear with the container, so corepipe opens them during the crash.
// It opens no files on volumes: an open file could delay writes to a volume until after it was
// detached. If the result names separate debug files that the image contains, corepipe opens them
// and runs corestack again.
//
// The process waits for the stack traces only if they cannot be found in the core file: if the core
// is dropped, truncated, or written without its unused ranges.
package corestack

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/util/safetext"
)

const (
	// killTimeout limits the time to wait for corestack after it was killed.
	killTimeout = time.Second
	// MaxOutput and maxError limit the output of corestack in bytes.
	MaxOutput = 4 << 20
	maxError  = 1 << 10
)

// PathFor returns the path of the corestack that belongs to a corepipe. Both programs are in the
// same directory. On the host, they have the same suffix, so that the versions match.
func PathFor(corepipe string) string {
	dir, name := filepath.Split(corepipe)
	return filepath.Join(dir, "corestack"+strings.TrimPrefix(name, "corepipe"))
}

// MaxFiles is the maximum number of mapped files. The kernel starts corepipe with a hard limit of
// 4096 descriptors (INR_OPEN_MAX), and starting corestack can need two for each file.
const MaxFiles = 2000

// File is a file that was mapped into the process. It stays readable after the process and its
// container are gone.
type File struct {
	// Address is the start of one of its mappings.
	Address uint64
	File    *os.File
	// Known describes the file for cores that do not list the mapped files. It can be empty.
	Known corefile.KnownFile
	// DebugPath is the absolute path of a file with separate debug information, which is not
	// mapped. It is empty for other files.
	DebugPath string
}

// CloseFiles closes all files.
func CloseFiles(files []File) {
	for _, f := range files {
		f.File.Close()
	}
}

// Source is the process to trace. The caller closes the files.
type Source struct {
	// Core is the core. If Memory is set, only its headers and notes must be complete.
	Core *os.File
	// Memory and Pages are /proc/PID/mem and /proc/PID/pagemap of the process while it is
	// held or stopped, or nil.
	Memory, Pages *os.File
	Files         []File
	// Needed requests the addresses of the pages that the stack traces need, as a list in JSON,
	// instead of the report. It requires Memory.
	Needed bool
	// Heap requests a stacktrace.Heap instead, or null for an unknown language. It requires
	// Memory, but the process can run. Anonymous is its resident anonymous memory in bytes.
	Heap      bool
	Anonymous int64
	// HPROF means that Core is a heap dump of Java, and requests a stacktrace.JavaDump. It excludes
	// the other fields.
	HPROF bool
}

// Func runs corestack, and returns its output. It does not close the files.
type Func func(ctx context.Context, s Source) ([]byte, error)

// Run runs the program, and returns its output: a stacktrace.Report in JSON. The crashed process
// controls the texts in it. ended is called once when the program has ended, which can be later
// than Run returns: the kernel does not end a program that reads from a hanging file system.
func Run(ctx context.Context, program string, s Source, ended func()) ([]byte, error) {
	cmd := exec.CommandContext(ctx, program)
	cmd.Env = []string{} // the environment of the node handler can contain credentials
	cmd.Dir = "/"
	// The kernel clears this setting when corestack changes its user. Without this process,
	// corestack then continues, and ends by itself. It must not set it again: the signal is also
	// sent when the thread ends that has started it, and Go ends threads at any time.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return kill(cmd.Process) }
	cmd.ExtraFiles = []*os.File{s.Core}
	if s.HPROF {
		cmd.Args = append(cmd.Args, "--hprof")
	}
	if s.Needed {
		cmd.Args = append(cmd.Args, "--needed")
	}
	if s.Heap {
		cmd.Args = append(cmd.Args, "--heap", strconv.FormatInt(s.Anonymous, 10))
	}
	if s.Memory != nil {
		cmd.Args = append(cmd.Args, "--memory")
		cmd.ExtraFiles = append(cmd.ExtraFiles, s.Memory, s.Pages)
	}
	var known []corefile.KnownFile
	for _, f := range s.Files {
		if f.DebugPath == "" {
			known = append(known, f.Known)
		}
		cmd.Args = append(cmd.Args, cmp.Or(f.DebugPath, strconv.FormatUint(f.Address, 16)))
		cmd.ExtraFiles = append(cmd.ExtraFiles, f.File)
	}
	input, _ := json.Marshal(known) // never fails
	cmd.Stdin = bytes.NewReader(input)
	out := &limited{max: MaxOutput}
	problem := &limited{max: maxError}
	cmd.Stdout = out
	cmd.Stderr = problem
	if err := cmd.Start(); err != nil {
		ended()
		return nil, err
	}
	result := make(chan error, 1)
	go func() {
		err := cmd.Wait()
		ended()
		result <- err
	}()
	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
		select {
		case err = <-result:
		case <-time.After(killTimeout):
			return nil, fmt.Errorf("%w, and corestack is still running after it was killed", ctx.Err())
		}
	}
	if err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return nil, fmt.Errorf("%w: %s", err, safetext.Line(problem.buffer.String(), maxError))
	}
	return out.buffer.Bytes(), nil
}

// limited is a buffer that returns an error after max bytes. It does not embed bytes.Buffer,
// because ReadFrom would have no limit.
type limited struct {
	buffer bytes.Buffer
	max    int
}

func (l *limited) Write(b []byte) (int, error) {
	if l.buffer.Len()+len(b) > l.max {
		return 0, fmt.Errorf("the output has more than %d bytes", l.max)
	}
	return l.buffer.Write(b)
}
