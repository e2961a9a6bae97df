// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"example.io/coredump/pkg/util/budget"
)

const (
	// maxPageAge is the time for which the next page of a list can be requested without another
	// list of the bucket. Continue tokens of kube-apiserver are valid for the same time. Each
	// record adds agePerRecord, because clients need longer for a long list.
	maxPageAge, agePerRecord = 5 * time.Minute, 3 * time.Millisecond
	// crashPagesSize limits the memory of all crashPages, in bytes. A million records need half.
	crashPagesSize = 96 << 20
)

// PausedError ends a page early, because it is time for a Pause. The next request continues the
// work.
type PausedError struct {
	// After is the argument after for the next request.
	After string
}

func (*PausedError) Error() string { return "the bucket is not completely listed yet" }

// Pause returns a function that reports whether a page of n objects should end, because half of the
// time of its request has passed. A list without pages (n is 0) cannot pause. Neither does one of a
// pod: for released plugins, an empty page means that the pod has not crashed.
func Pause(ctx context.Context, scope Scope, n int) func() bool {
	deadline, ok := ctx.Deadline()
	half := deadline.Add(-time.Until(deadline) / 2)
	return func() bool { return ok && n > 0 && scope.Pod == "" && time.Now().After(half) }
}

// ListUpTo yields the crashes in scope after the record after, in the order of Records. See
// Dumps.ListUpTo. If n is not 0, it can end with a PausedError.
func (c *Crashes) ListUpTo(ctx context.Context, scope Scope, after string, n int) iter.Seq2[ListedCrash, error] {
	return existing(readAhead(ctx, c, n, scope.Omit, func(ctx context.Context) iter.Seq2[Object, error] {
		return func(yield func(Object, error) bool) {
			if err := c.yieldWindows(ctx, scope, after, n, yield); err != nil {
				yield(Object{}, err)
			}
		}
	}))
}

// yieldWindows lists a window only when the caller needs more than the crashes of the one before.
func (c *Crashes) yieldWindows(ctx context.Context, scope Scope, after string, n int, yield func(Object, error) bool) error {
	memory := c.dumps.budget.Begin(scope.Namespace)
	defer memory.Release()
	pause := Pause(ctx, scope, n)
	for w := c.windowAfter(scope, after); ; w = w.next(scope) {
		if err := c.fillForPage(ctx, scope, &w, n, memory, pause); err != nil {
			return err
		}
		for _, namespace := range w.skipped {
			scope.Omit.Skipped(namespace, ErrTooManyCrashes)
		}
		end := crashAt(position(scope, w.oldestID))
		for record := range w.crashesAfter(cmp.Or(after, w.after)) {
			if w.hasOlder && compareCrashes(record, end) > 0 {
				break
			}
			if !slices.Contains(w.skipped, record.Namespace) && !yield(record.Object, nil) {
				return nil
			}
		}
		if !w.hasOlder {
			return nil
		}
		after = ""
	}
}

// crashPages is the last window of a scope, which each page would otherwise list again.
type crashPages struct {
	window
	expiry time.Time
}

// windowAfter returns the window for the page after a record: that of the page before, if it is
// still known, and otherwise an empty one.
func (c *Crashes) windowAfter(scope Scope, after string) window {
	if after == "" {
		return newWindow(position(scope, endOfTime), firstSpan)
	}
	p, _ := c.pages.Get(scope.keys())
	lacksNamespace := len(p.skipped) > 0 && !scope.Omit.IsPartial()
	if p.canContinue(after) && !lacksNamespace {
		return p.window
	}
	return newWindow(after, firstSpan)
}

// canContinue reports whether the window can be used for the page after a record.
func (p *crashPages) canContinue(after string) bool {
	w := &p.window
	if after == "" || time.Now().After(p.expiry) {
		return false
	}
	if after == w.after {
		return true
	}
	id := crashAt(after).ID
	tooOld := w.hasOlder && id <= w.oldestID
	if !w.complete || tooOld || id > w.newestID {
		return false
	}
	for record := range w.from(after) {
		return record.Key == after // otherwise, the window can be older than the first page
	}
	return false
}

// fillForPage completes a window, and remembers it unless it ends the list within n crashes.
func (c *Crashes) fillForPage(ctx context.Context, scope Scope, w *window, n int, memory *budget.Reservation, pause func() bool) error {
	if w.complete {
		return memory.Resize(w.size()) // the cache can remove it meanwhile
	}
	if err := c.fill(ctx, scope, w, memory, pause); err != nil {
		return err
	}
	lastPage := w.complete && !w.hasOlder && w.len() <= n
	if n == 0 || lastPage {
		return nil
	}
	w.compress()
	if w.size() > crashPagesSize {
		return ErrTooManyCrashes
	}
	c.pages.Add(scope.keys(), crashPages{*w, time.Now().Add(maxPageAge + time.Duration(w.len())*agePerRecord)}, w.size())
	if !w.complete {
		return &PausedError{After: w.after}
	}
	return nil
}
