// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package snapshot creates core dumps of running processes, which continue. It only reads: it never
// writes to a process, and runs no code in it. It allocates no memory in the cgroup of the process,
// except for swapped pages, which the kernel loads.
//
// A fork in the process would stop it for less time, but the copy would count for the limits of the
// container, and keep its connections open. Soft-dirty bits cannot replace the hashes below: many
// kernels lack them, and they miss writes to huge pages.
//
// The threads stop twice, with ptrace(2):
//
//  1. Begin finds the stack traces.
//  2. WriteCore copies the memory while the process runs. In the second stop, it reads the
//     registers, and copies the changed pages again. It finds them by their hashes.
//
// Each stop has a deadline, which depends on no disk and no other program. If this program is
// killed, the kernel lets the process continue.
//
// The kernel does not write these cores, so this package applies its rules; see regions.go.
//
// The main types are:
//
//   - moment: the threads and mappings in one stop. A tracer stops the threads.
//   - region: a part of a mapping that belongs in the core. A reader reads it.
//   - image: the memory in the core file. A copier fills it, and extents map addresses to offsets.
//   - layout: the head of the core, that is, its ELF headers and notes. It is written last.
package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/process"
)

// These errors explain to users why there is no snapshot. They are wrapped with details.
var (
	// ErrGone is returned if the process has ended, or has called execve(2).
	ErrGone = errors.New("the process has ended, or has replaced its program with execve")
	// ErrBusy is returned if a debugger traces the process, or if it is dumping core.
	ErrBusy = errors.New("the process cannot be stopped now")
	// ErrUnsupported is returned if the kind of process is not supported.
	ErrUnsupported = errors.New("not supported")
	// ErrNoCore is returned if the kernel would not dump the process for its user.
	ErrNoCore = errors.New("the kernel writes no core dump")
)

// maxStop limits each stop. It leaves 50 ms for the end of the stop, so that the process stops for
// at most 500 ms. By default, a liveness probe fails after a second without a response.
const maxStop = 450 * time.Millisecond

// corestack can continue after the first stop, until stacksTimeout. A slow disk or a large program
// would otherwise leave no stacks if the process is killed during the copy.
const (
	stacksTimeout = 20 * time.Second
	lateStacks    = "the program continued before all stacks were found: those of running threads can be wrong"
)

// Snapshot is a snapshot after its first stop.
type Snapshot struct {
	// Stacks is the output of corestack, or nil if it has failed. If it has not ended within the
	// stop, its problems say so.
	Stacks []byte
	// Files are the mapped files of the process. They are valid until Close.
	Files []corestack.File
	// FirstStop is the duration of the first stop.
	FirstStop time.Duration

	process       *process.Process
	corestack     corestack.Func // nil if there is none
	memory, pages *os.File
	first         *moment
}

// Begin stops a process from process.OpenRunning, finds its stack traces, and lets it continue.
// run can be nil. The caller closes the Snapshot, and then the process.
//
// The caller needs CAP_SYS_PTRACE, CAP_SYS_ADMIN and the PID namespace of the host.
func Begin(ctx context.Context, p *process.Process, run corestack.Func) (*Snapshot, error) {
	s, err := open(p, run)
	if err != nil {
		return nil, err
	}
	s.first, s.FirstStop, err = s.observe(ctx, maxStop, func(stop context.Context, m *moment) {
		ctx, cancel := context.WithTimeout(ctx, stacksTimeout)
		defer cancel()
		if s.Stacks = s.runCorestack(ctx, m, false); stop.Err() != nil {
			s.Stacks = withProblem(s.Stacks, lateStacks)
		}
	})
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// open opens the memory and the files of a process.
func open(p *process.Process, run corestack.Func) (_ *Snapshot, err error) {
	s := &Snapshot{process: p, corestack: run}
	if s.memory, s.pages, err = p.OpenMemory(); err != nil {
		return nil, s.explain(fmt.Errorf("open the memory of the process: %w", err))
	}
	s.Files = p.MappedFiles()
	return s, nil
}

// Close closes the files.
func (s *Snapshot) Close() {
	s.memory.Close()
	s.pages.Close()
	corestack.CloseFiles(s.Files)
}

// Used returns the number of bytes that the core would have without unused memory. It is an
// estimate: it lacks pages of files and shared memory that the process has not accessed.
func (s *Snapshot) Used() int64 { return s.first.used() }
