// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"errors"
	"hash/maphash"
	"os"
	"slices"
	"time"
)

const (
	// The second stop for an exact core ends after exactStop plus exactStopPerGiB for each GiB in
	// use, because the disk can hang. That is more than ten times the usual time.
	exactStop, exactStopPerGiB = 30 * time.Second, 5 * time.Second
	// spareHead is the number of bytes by which the head can grow without moving memory.
	spareHead = 64 << 10
)

// Options configure WriteCore.
type Options struct {
	// File receives the core. Scratch receives the hashes of its pages: 2 MiB for each GiB. Both
	// must be empty.
	File, Scratch *os.File
	// Limit is the size in bytes at which the core is cut. The headers and notes can exceed it, and
	// so can the zeros that stand for unused memory.
	Limit int64
	// Check is called for every 64 MiB outside of stops. If it returns an error, the core is cut.
	// It can be nil.
	Check func() error
	// Copied is called with the length of File after each block that is copied outside of stops.
	// It is not called if the second stop can change the copy: that stop takes about half as long
	// again if the file has left the page cache. It can be nil.
	Copied func(size int64)
	// Exact lets the second stop last until the core is exact, within the limit of exactStop.
	Exact bool
}

// Result describes a core.
type Result struct {
	// Size is the length of the file in bytes, and PromisedSize that according to its headers.
	Size, PromisedSize int64
	// Cut is the reason why memory is missing, or nil: ErrLimit, ErrGone, ErrBusy, or an error of
	// the context or of Options.Check.
	Cut error
	// Inexact is true unless all memory in the core is that of the moment of its registers.
	Inexact bool
	// OnlyPrivateExact is true if the core is inexact only because its shared memory has changed
	// during the stop.
	OnlyPrivateExact bool
	// AfterStacks is the time from the first stop to that moment. It is 0 if the core has the
	// registers of the first stop. SecondStop is the duration of the second stop.
	AfterStacks, SecondStop time.Duration
}

// WriteCore writes the core. It must be called at most once. If the process ends meanwhile, or if
// ctx does, the core has the registers of the first stop, and a part of the memory.
//
// After an error, the file must be removed: it can contain memory that no core may contain.
func (s *Snapshot) WriteCore(ctx context.Context, o Options) (r Result, err error) {
	if compared := o.Exact || s.Used() <= maxSmall; compared {
		o.Copied = nil
	}
	im := &image{file: o.File, hashes: o.Scratch, seed: maphash.MakeSeed(), end: s.first.maxHeadSize() + spareHead, limit: o.Limit}
	c := &copier{Snapshot: s, options: o, image: im, stackLimit: min(maxStackBytes, o.Limit/2)}
	if s.Used() > o.Limit {
		im.limit -= c.stackLimit
	}
	c.cut = c.copyUnread(ctx, s.first)
	last, err := c.stopAgain(ctx, &r)
	if err != nil {
		return r, err
	}
	if !c.exact && c.cut == nil {
		c.cut = c.copyUnread(ctx, last)
	}
	if isWriteError(c.cut) {
		return r, c.cut
	}
	im.limit = o.Limit
	if err := c.storeStacks(); err != nil {
		return r, err
	}
	l, err := im.finish(last, c.cut != nil)
	if err != nil {
		return r, err
	}
	r.Size = l.size
	r.PromisedSize = l.promised
	privateExact := c.exact && !slices.ContainsFunc(last.threads, func(t *thread) bool { return !t.known })
	r.Inexact = !privateExact || c.sharedChanged
	r.OnlyPrivateExact = privateExact && c.sharedChanged
	if l.size < l.promised {
		r.Cut = c.cut
	}
	return r, nil
}

// isWriteError reports whether an error comes from Options.File or Options.Scratch. Their content
// is then unknown.
func isWriteError(err error) bool {
	_, ok := errors.AsType[*os.PathError](err)
	return ok
}
