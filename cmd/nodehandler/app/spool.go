// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/health"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/publish/crashrecord"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
)

// openSpool opens the spool, and completes the configuration of corepipe for it.
func (o *options) openSpool() (*spool.Spool, error) {
	s, err := spool.Open(filepath.Join(o.dir, dumpdir.SpoolDir))
	if err != nil {
		return nil, err
	}
	if o.capture.Spool, err = filepath.Abs(s.Path()); err != nil {
		return nil, err
	}
	if o.capture.MinFreeBytes, err = o.minFreeBytes(s.Path()); err != nil {
		return nil, err
	}
	o.capture.MinFreePercent = o.minFreePercent
	return s, o.capture.Validate()
}

// watchSpool returns an error as soon as corepipe would replace or refuse the spool, or ctx ends.
// The scans would notice that later, and no hourly limit applies to corepipe meanwhile.
func (c *crashes) watchSpool(ctx context.Context, works func()) error {
	works = sync.OnceFunc(works) // the scans report their errors for the same component
	return wait.PollUntilContextCancel(ctx, spoolInterval/10, true, func(context.Context) (bool, error) {
		err := cmp.Or(c.spool.CheckReplaced(), c.spool.CheckWritable())
		if err == nil {
			works()
		}
		return false, err
	})
}

// copiesDumps reports whether the node copies dumps to the spool, from the kernel or from volumes.
func (o *options) copiesDumps() bool { return o.kernel.ChangesKernel() || o.kubeletPods != "" }

// openRecorder opens the spool, with the crash records and the list of exits in it.
func (o *options) openRecorder(b base) (*spool.Spool, *crashrecord.Recorder, *exits.Watcher, error) {
	s, err := o.openSpool()
	if err != nil {
		return nil, nil, nil, err
	}
	var r *crashrecord.Recorder
	watcher, entries, err := o.openExits(s, b.pods, b.memory)
	if err == nil {
		r, err = crashrecord.New(entries, storage.NewCrashes(b.bucket), o.recorderOptions(b.components))
	}
	if err != nil {
		return nil, nil, nil, errors.Join(err, s.Close())
	}
	return s, r, watcher, nil
}

// recorderOptions returns the options for the records of crashes.
func (o *options) recorderOptions(components *health.Components) crashrecord.Options {
	opts := crashrecord.Options{Report: components.Track(health.ComponentRecords)}
	if o.exitLogs {
		opts.LogLines = o.context.Logs.Lines
	}
	return opts
}

// minFreeBytes returns --min-free for the file system that contains dir.
func (o *options) minFreeBytes(dir string) (int64, error) {
	if o.minFreePercent == 0 {
		return o.capture.MinFreeBytes, nil
	}
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, fmt.Errorf("read the size of the file system of %q: %w", dir, err)
	}
	return spool.PercentOf(&st, o.minFreePercent), nil
}

// copyLimits returns the limits of copies into pods.
func (o *options) copyLimits() podcopy.Limits {
	return podcopy.Limits{MaxSize: o.capture.MaxSize, FreePercent: freePercent, Preparing: podcopy.MaxPreparing, Writing: podcopy.MaxWriting}
}
