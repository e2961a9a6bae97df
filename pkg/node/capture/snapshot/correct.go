// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"example.io/coredump/pkg/node/capture/process"
)

const (
	// comparers is the number of threads that compare pages in the stop. corepipe has two CPUs.
	// They take turns after shareSize bytes.
	comparers, shareSize = 2, 4 << 20
)

// stopAgain is the second stop. It returns the moment of the core, which is that of the first stop
// if there can be no second one.
func (c *copier) stopAgain(ctx context.Context, r *Result) (*moment, error) {
	if isWriteError(c.cut) {
		return nil, c.cut
	}
	limit := maxStop
	if c.options.Exact {
		limit = exactStop + time.Duration(c.Used()>>30)*exactStopPerGiB
	}
	m, pause, err := c.observe(ctx, limit, c.correct)
	r.SecondStop = pause
	if errors.Is(err, ErrBusy) {
		c.confirm()
	}
	switch {
	case err == nil:
		r.AfterStacks = m.time.Sub(c.first.time)
		return m, nil
	case errors.Is(err, ErrGone), errors.Is(err, ErrBusy), ctx.Err() != nil && !errors.Is(err, ErrNoCore):
		c.cut = cmp.Or(c.cut, err)
		c.image.extents = c.confirmed
		return c.first, nil
	}
	return nil, err
}

// correct updates the image in the second stop. It reads the stacks at the same time, for the case
// that the core is cut, or that the comparison does not reach its end.
func (c *copier) correct(stop context.Context, m *moment) {
	reading, cancel := context.WithCancel(stop)
	defer cancel()
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { c.stacks = c.readStacks(reading, m) })
	if !m.current {
		return
	}
	switch err := c.compareAll(stop, m); {
	case err == nil:
		if c.exact = true; c.cut == nil {
			cancel()
		}
	case isWriteError(err), errors.Is(err, ErrLimit):
		c.cut = err
	}
}

// compareAll copies all pages that have changed, and sets c.sharedChanged.
//
// Other processes continue to write shared memory during the stop. It is from one moment only if
// two passes in a row find the same content. The copy before the stop is the first pass.
func (c *copier) compareAll(stop context.Context, m *moment) error {
	shared := func(m *process.Mapping) bool { return m.Has("ms") } // read-only ones can lack "sh"
	if err := c.compare(stop, m, func(m *process.Mapping) bool { return !shared(m) }); err != nil {
		return err
	}
	before := c.image.changes.Load()
	changed := func() bool { return c.image.changes.Load() != before }
	if err := c.compare(stop, m, shared); err != nil || !changed() {
		return err
	}
	before = c.image.changes.Load()
	err := c.compare(stop, m, func(m *process.Mapping) bool { return shared(m) && !changed() })
	c.sharedChanged = changed()
	return err
}

// compare copies the changed pages of the selected mappings. It calls selected for each block. It
// returns the error of the context if the stop ends earlier.
func (c *copier) compare(stop context.Context, m *moment, selected func(*process.Mapping) bool) error {
	errs := make([]error, comparers)
	var workers sync.WaitGroup
	for worker := range comparers {
		workers.Go(func() {
			r := c.newReader()
			defer r.close()
			for mapping, block := range c.blocksToCompare(m, selected) {
				if int(block.start/shareSize%comparers) == worker {
					errs[worker] = c.copyBlock(stop, r, mapping, block, true)
				}
				if errs[worker] != nil {
					return
				}
			}
			if r.failed {
				errs[worker] = errors.New("a mapped file cannot be read")
			}
		})
	}
	workers.Wait()
	return cmp.Or(c.checkAlive(), errors.Join(errs...))
}

// blocksToCompare returns the selected blocks of the core. Of a cut one, these are only blocks that
// it has.
func (c *copier) blocksToCompare(m *moment, selected func(*process.Mapping) bool) iter.Seq2[*process.Mapping, span] {
	return func(yield func(*process.Mapping, span) bool) {
		for _, r := range m.smallestFirst() {
			parts := []extent{{r.span, unread}}
			if c.cut != nil {
				parts = slices.DeleteFunc(c.image.parts(r.span), func(e extent) bool { return e.at <= 0 })
			}
			for _, e := range parts {
				for block := range e.blocks() {
					if !selected(r.mapping) {
						break
					}
					if !yield(r.mapping, block) {
						return
					}
				}
			}
		}
	}
}
