// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"time"
)

// timeLeft returns the time until the deadline of ctx, or an hour if it has none. Each step for
// crash records gets a part of it, so that no step can prevent the removal of dumps.
func timeLeft(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return time.Hour
}

// countdown returns a function that reports whether d has passed.
func countdown(d time.Duration) (passed func() bool) {
	end := time.Now().Add(d)
	return func() bool { return time.Now().After(end) }
}

// within calls f with a context that ends after d. It reports whether f has failed for that reason.
func within(ctx context.Context, d time.Duration, f func(context.Context) error) (timedOut bool, err error) {
	limited, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	err = f(limited)
	return err != nil && limited.Err() != nil && ctx.Err() == nil, err
}
