// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package snapshottest takes snapshots for tests and benchmarks, without a spool.
package snapshottest

import (
	"cmp"
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"time"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/process"
	"example.io/coredump/pkg/node/capture/snapshot"
)

// Options configure Take.
type Options struct {
	// Exact, Limit, Check and Copied are those of snapshot.Options. The default of Limit is none.
	Exact  bool
	Limit  int64
	Check  func() error
	Copied func(size int64)
	// Corestack is the path of the program corestack, or "".
	Corestack string
	// AfterBegin is called between the first stop and the copy. It can be nil.
	AfterBegin func()
}

// Result describes a snapshot.
type Result struct {
	snapshot.Result
	// Stacks and FirstStop are those of snapshot.Snapshot.
	Stacks    []byte
	FirstStop time.Duration
}

// Take writes the core of a running process to a file.
func Take(ctx context.Context, pid int, core string, o Options) (r Result, err error) {
	p, err := process.OpenRunning(pid)
	if err != nil {
		return r, errors.Join(snapshot.ErrGone, err)
	}
	defer p.Close()
	var run corestack.Func
	if o.Corestack != "" {
		run = func(ctx context.Context, s corestack.Source) ([]byte, error) {
			return corestack.Run(ctx, o.Corestack, s, func() {})
		}
	}
	s, err := snapshot.Begin(ctx, p, run)
	if err != nil {
		return r, err
	}
	defer s.Close()
	r.Stacks = s.Stacks
	r.FirstStop = s.FirstStop
	if o.AfterBegin != nil {
		o.AfterBegin()
	}
	file, err := os.Create(core)
	if err != nil {
		return r, err
	}
	defer file.Close()
	scratch, err := os.CreateTemp(filepath.Dir(core), "")
	if err != nil {
		return r, err
	}
	defer scratch.Close()
	if err := os.Remove(scratch.Name()); err != nil {
		return r, err
	}
	r.Result, err = s.WriteCore(ctx, snapshot.Options{
		File: file, Scratch: scratch, Limit: cmp.Or(o.Limit, math.MaxInt64), Check: o.Check, Copied: o.Copied, Exact: o.Exact,
	})
	return r, err
}
