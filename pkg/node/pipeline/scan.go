// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sort"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

const (
	// scanBudget limits the time that a scan spends on steps. While kube-apiserver is unavailable,
	// thousands of entries may wait, and must not delay new ones.
	scanBudget = 5 * time.Second
	// maxWithoutCore limits the entries without a core that wait for the identity or the settings
	// of their pod. The others are reported as unidentified, or removed (dropExcess). Otherwise a
	// crash loop could fill the spool while kube-apiserver is unavailable.
	maxWithoutCore = 256
	// quickRetries is the number of attempts for an entry that do not wait for Options.Interval.
	// The status of a pod is usually late by seconds only.
	quickRetries = 3
)

// Run scans the spool until ctx ends, and then returns nil. It returns spool.ErrReplaced when
// another directory replaces the spool, and an error when the spool cannot be listed.
func (h *Handler) Run(ctx context.Context) error {
	return h.Repeat(ctx, func() (pause time.Duration, err error) {
		if err := h.opts.Spool.CheckReplaced(); err != nil {
			return 0, err
		}
		return 0, h.scan(ctx)
	})
}

// scan completes the finished entries of the spool. It returns an error only if it cannot list
// them.
func (h *Handler) scan(ctx context.Context) error {
	log := klog.FromContext(ctx)
	recovered, err := h.opts.Spool.Recover()
	if err != nil {
		log.Error(err, "[coredump] Failed to recover dumps after interrupted captures; retrying")
	}
	if len(recovered) > 0 {
		log.Info("[coredump] Recovered dumps after interrupted captures", "dumps", recovered)
	}
	names, err := h.opts.Spool.Ready()
	if err != nil {
		return err
	}
	maps.DeleteFunc(h.dumps, func(name string, _ *dump) bool {
		_, found := slices.BinarySearch(names, name)
		return !found
	})
	var b backlog
	for _, name := range names {
		if ctx.Err() != nil {
			return nil
		}
		h.Progress()
		if err := h.inspect(ctx, name, &b); err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Error(err, "[coredump] Failed to read a dump on this node; retrying", "dump", name)
		}
	}
	h.excess = len(b.first) + len(b.others) - len(b.cores) - maxWithoutCore
	if err := h.completeAll(ctx, b.first, b.others); err != nil && ctx.Err() == nil {
		// The metrics and alerts of uploads must include the dumps that cannot be opened yet.
		for _, d := range b.cores {
			if !d.finished() {
				d.result.Store(&result{err: err})
				h.opts.Pool.Offer(d)
			}
		}
	}
	return nil
}

// backlog contains the entries with missing steps, oldest first.
type backlog struct {
	// first contains the new entries that were identified during the crash.
	first, others []string
	// cores contains those of both lists that have a core.
	cores []*dump
}

// inspect adds an entry to the backlog if steps are missing. Otherwise it offers the dump again,
// because it may not have been accepted.
func (h *Handler) inspect(ctx context.Context, name string, b *backlog) error {
	if h.session(name) != nil {
		return nil // it may still write to the entry
	}
	d := h.dump(name)
	if d.done {
		h.opts.Pool.Offer(d)
		return nil
	}
	return h.withEntry(name, func(e *spool.Entry) error {
		c, err := h.opts.loadFinished(ctx, e, publish.LoadOutline)
		if err != nil {
			return err
		}
		if c.Meta.IsCrashFromVolume() {
			core, err := h.loadCollected(ctx, name, func(*spool.Entry, *publish.Crash) bool { return true })
			if core != nil {
				h.opts.Queue.Offer(core)
			}
			return err
		}
		if d.attempts == 0 && e.Has(spool.IdentityFile) {
			b.first = append(b.first, name)
		} else {
			b.others = append(b.others, name)
		}
		if c.Suppressed() == "" && !c.Outcome.Stored {
			b.cores = append(b.cores, d)
		}
		return nil
	})
}

// completeAll runs the steps for entries for the duration of scanBudget, and returns the last
// error. Among the others, it continues after the last one of the previous call.
func (h *Handler) completeAll(ctx context.Context, first, others []string) (failed error) {
	next := sort.Search(len(others), func(i int) bool { return others[i] > h.last })
	start := time.Now()
	for i, name := range slices.Concat(first, others[next:], others[:next]) {
		d := h.dump(name)
		if ctx.Err() != nil || time.Since(start) > scanBudget {
			if d.attempts == 0 {
				h.Rescan()
			}
			break
		}
		h.Progress()
		if i >= len(first) {
			h.last = name
		}
		d.attempts++
		err := h.runSteps(ctx, scanned, name, &job{attempt: h.opts.Resolver.Resolve, dump: d})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			klog.FromContext(ctx).V(2).Info("Failed to complete a crash; retrying later", "dump", name, "err", err)
			failed = err
			if d.attempts <= quickRetries {
				time.AfterFunc(time.Duration(d.attempts)*time.Second, h.Rescan)
			}
		}
	}
	return failed
}

// dump returns what the scans remember about an entry.
func (h *Handler) dump(name string) *dump {
	if h.dumps[name] == nil {
		h.dumps[name] = &dump{opts: &h.opts, name: name}
	}
	return h.dumps[name]
}
