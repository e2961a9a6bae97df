// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"cmp"
	"context"
	"slices"

	"example.io/coredump/pkg/node/capture/process"
)

const (
	// checkInterval is the number of bytes between two calls of Options.Check.
	checkInterval = 64 << 20
	// firstConfirmed is the number of bytes after which confirm is called for the first time.
	firstConfirmed = 8 << 20
)

// copier copies the memory of the process into an image.
type copier struct {
	*Snapshot
	options Options
	image   *image
	// cut is the reason why no more memory is copied, or nil.
	cut error
	// confirmed is the memory that the process still allowed in its core after it was copied.
	confirmed extents
	// exact is true if all memory in the image is from the second stop. Otherwise, only the pages
	// in stacks are from that stop. They have at most stackLimit bytes.
	exact      bool
	stacks     []page
	stackLimit int64
	// sharedChanged is true if shared memory has changed during the second stop.
	sharedChanged bool
}

// copyUnread copies the memory that the image lacks, while the process runs.
func (c *copier) copyUnread(ctx context.Context, m *moment) error {
	r := c.newReader()
	defer r.close()
	checked := c.image.end
	confirmAt := c.image.end + firstConfirmed
	for _, region := range m.smallestFirst() {
		for _, e := range c.image.parts(region.span) {
			if e.at != unread {
				continue
			}
			for block := range e.blocks() {
				if err := c.copyBlock(ctx, r, region.mapping, block, false); err != nil {
					return err
				}
				if c.options.Copied != nil {
					c.options.Copied(c.image.end)
				}
				if c.image.end >= confirmAt {
					c.confirm()
					confirmAt = 4 * c.image.end
				}
				if c.options.Check != nil && c.image.end-checked >= checkInterval {
					if err := c.options.Check(); err != nil {
						return err
					}
					checked = c.image.end
				}
			}
		}
	}
	return c.checkAlive()
}

// confirm updates c.confirmed. Without a second stop, it is unknown whether the process has
// excluded the memory that was copied since then.
func (c *copier) confirm() {
	now := &moment{threads: c.first.threads, notes: c.first.notes}
	if cmp.Or(c.readMappings(now), now.omitProtected(), c.checkDumpable(), c.checkAlive()) != nil || !c.hasMemory() {
		return
	}
	c.confirmed = nil
	for _, r := range now.regions {
		c.confirmed = append(c.confirmed, slices.DeleteFunc(c.image.parts(r.span), func(e extent) bool { return e.at == unread })...)
	}
}

// copyBlock stores a block unless ctx has ended before it was read.
func (c *copier) copyBlock(ctx context.Context, r *reader, m *process.Mapping, block span, stopped bool) error {
	data, err := r.read(m, block, stopped)
	if data != nil && !stopped {
		err = c.checkAlive()
	}
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	return c.image.store(block, data, false)
}

// checkAlive returns ErrGone if the process has been killed. What was read can then be wrong: the
// OOM killer removes the pages of a process before it has ended, and they read as zeros.
func (c *copier) checkAlive() error {
	if c.process.Killed() {
		return ErrGone
	}
	return nil
}
