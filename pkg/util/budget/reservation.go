// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package budget

import (
	"context"
	"errors"
	"time"
)

// maxWait is the time for which Wait waits for the memory of other reservations.
const maxWait = 5 * time.Second

// Reservation is the memory of one piece of work. A nil Reservation has no limit. It is safe for
// concurrent use.
type Reservation struct {
	budget *Budget
	tenant string
	parent *Reservation // the same memory in the parent of the Budget

	// The mutex of the Budget protects the following fields.
	size     int64
	released bool
}

// Begin returns an empty reservation of a tenant. The caller must release it.
func (b *Budget) Begin(tenant string) *Reservation {
	if b == nil {
		return nil
	}
	return &Reservation{budget: b, tenant: tenant, parent: b.parent.Begin(tenant)}
}

// Grow reserves n more bytes, or returns ErrTooLarge or ErrBusy and changes nothing. A negative n
// frees memory. After Release, it returns context.Canceled.
func (r *Reservation) Grow(n int64) error {
	_, err := r.change(func(size int64) int64 { return size + n })
	return Refuse(err)
}

// Resize is like Grow, but sets the total size.
func (r *Reservation) Resize(size int64) error {
	_, err := r.change(func(int64) int64 { return size })
	return Refuse(err)
}

// Wait is like Grow, but waits a few seconds for memory before it returns ErrBusy.
func (r *Reservation) Wait(ctx context.Context, n int64) error {
	deadline := time.Now().Add(maxWait)
	for {
		freed, err := r.change(func(size int64) int64 { return size + n })
		if !errors.Is(err, ErrBusy) {
			return Refuse(err)
		}
		select {
		case <-freed:
		case <-time.After(time.Until(deadline)):
			return r.Grow(n)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Release frees the memory and ends the reservation. Further calls have no effect.
func (r *Reservation) Release() {
	_, _ = r.change(func(int64) int64 { // fails only if r is released
		r.released = true
		return 0
	})
}

// change sets the size to the result of resize, which runs with the mutex of the Budget. With
// ErrBusy, it returns a channel that is closed when another attempt can succeed.
func (r *Reservation) change(resize func(size int64) int64) (freed <-chan struct{}, _ error) {
	if r == nil {
		return nil, nil
	}
	b := r.budget
	defer b.Trim()
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.released {
		return nil, context.Canceled
	}
	n := max(resize(r.size), 0) - r.size
	own := b.tenants[r.tenant]
	switch {
	case n == 0:
	case n < 0:
		close(b.freed)
		b.freed = make(chan struct{})
	case r.size+n > b.Max():
		return nil, ErrTooLarge
	case own+n > b.share(r.tenant):
		return b.freed, ErrBusy
	}
	if freed, err := r.parent.change(func(size int64) int64 { return size + n }); err != nil {
		return freed, err
	}
	r.size += n
	b.reserved += n
	if b.tenants[r.tenant] += n; own+n == 0 {
		delete(b.tenants, r.tenant)
	}
	return nil, nil
}
