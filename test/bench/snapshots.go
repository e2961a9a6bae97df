// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
	"example.io/coredump/pkg/node/spool"
)

const (
	// hungThreads is the number of threads of the process for snapshots.
	hungThreads = 50
	// snapshotCount is the number of snapshots with each tool.
	snapshotCount = 5
)

// snapshots compares how long a process with heldMiB of memory stops for a core dump of it.
var snapshots = benchmark{
	results: []result{
		{name: "snapshot_pause_vs_gcore", Unit: "ratio", Peer: "gcore", most: 0.33},
		{name: "snapshot_pause_ms", Unit: "ms", most: 600},
		{name: "snapshot_first_stop_ms", Unit: "ms", most: 50},
	},
	measure: func(ctx context.Context, b *bench) (values, error) {
		var first, longest, gcore []float64
		err := b.withHungProcess(ctx, heldMiB, func(p *hungProcess) error {
			for range snapshotCount {
				peer, err1 := p.measure(func() error {
					_, _, err := b.shell(ctx, fmt.Sprintf("gcore -o core %d", p.pid))
					return err
				})
				ours, err2 := p.snapshot(ctx, false)
				if err := errors.Join(err1, err2); err != nil {
					return err
				}
				progress("gcore stopped it for %.1f ms", peer.longest)
				gcore = append(gcore, peer.longest)
				first = append(first, ours.first)
				longest = append(longest, ours.longest)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		return values{
			"snapshot_pause_vs_gcore": median(longest) / median(gcore),
			"snapshot_pause_ms":       median(longest),
			"snapshot_first_stop_ms":  median(first),
		}, nil
	},
}

// largeSnapshots measures the longest stop of three snapshots that cannot be exact in time, and the
// stop for an exact one.
var largeSnapshots = benchmark{
	results: []result{
		{name: "snapshot_8gib_longest_stop_ms", Unit: "ms", most: 600},
		{name: "snapshot_8gib_exact_ms_per_gib", Unit: "ms"},
	},
	measure: func(ctx context.Context, b *bench) (values, error) {
		const gib = 8
		var longest float64
		var exact stops
		err := b.withHungProcess(ctx, gib<<10, func(p *hungProcess) (err error) {
			for range 3 {
				s, err := p.snapshot(ctx, false)
				if err != nil {
					return err
				}
				longest = max(longest, s.longest)
			}
			exact, err = p.snapshot(ctx, true)
			return err
		})
		return values{"snapshot_8gib_longest_stop_ms": longest, "snapshot_8gib_exact_ms_per_gib": exact.longest / gib}, err
	},
}

// hungProcess is a running process.c with hungThreads threads.
type hungProcess struct {
	*bench
	pid int
	in  io.Writer
	out io.Reader
}

// withHungProcess calls f while a process with mib MiB of memory runs.
func (b *bench) withHungProcess(ctx context.Context, mib int, f func(*hungProcess) error) error {
	program, err := compileProcess(ctx, b.dir)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, program, fmt.Sprint(mib), fmt.Sprint(hungThreads), random)
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		return err
	}
	return errors.Join(f(&hungProcess{b, cmd.Process.Pid, in, out}), in.Close(), cmd.Wait())
}

// stops contains times in milliseconds in which a process could not run, as it has measured them.
type stops struct {
	// first is the longest stop before the longest one.
	first, longest float64
}

// snapshot takes a snapshot with stack traces into a spool, and removes it.
func (p *hungProcess) snapshot(ctx context.Context, exact bool) (stops, error) {
	dir, err := spool.Open(filepath.Join(p.dir, "snapshots"))
	if err != nil {
		return stops{}, err
	}
	defer os.RemoveAll(dir.Path())
	defer dir.Close()
	entry, err := dir.Create("entry")
	if err != nil {
		return stops{}, err
	}
	defer entry.Close()
	behind := entry.WriteBehind(spool.CoreFile, 0)
	defer behind.Stop()
	options := snapshottest.Options{
		Exact: exact, Corestack: filepath.Join(p.bin, "corestack"),
		Copied: func(size int64) { behind.Advance(size, size) },
	}
	syscall.Sync()
	var result snapshottest.Result
	s, err := p.measure(func() (err error) {
		result, err = snapshottest.Take(ctx, p.pid, filepath.Join(dir.Path(), "incoming", entry.Name(), spool.CoreFile), options)
		return err
	})
	if err == nil && len(result.Stacks) == 0 {
		err = errors.New("the snapshot has no stack traces")
	}
	s.first = max(s.first, result.FirstStop.Seconds()*1000) // in case it was the longest
	progress("stopped for %.1f ms and %.1f ms; traced for %v and %v; exact: %v", s.first, s.longest,
		result.FirstStop.Round(time.Millisecond), result.SecondStop.Round(time.Millisecond), !result.Inexact)
	return s, err
}

// measure returns the stops of the process during f.
func (p *hungProcess) measure(f func() error) (stops, error) {
	if _, err := p.read(); err != nil {
		return stops{}, err
	}
	if err := f(); err != nil {
		return stops{}, err
	}
	return p.read()
}

// read returns the stops of the process since the last call.
func (p *hungProcess) read() (stops, error) {
	var longest, first float64 // microseconds
	_, err := io.WriteString(p.in, "\n")
	if err == nil {
		_, err = fmt.Fscan(p.out, &longest, &first)
	}
	if err != nil {
		return stops{}, fmt.Errorf("read the stops of the process: %w", err)
	}
	return stops{first / 1000, longest / 1000}, nil
}
