// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// ErrTimeout is returned by Poll when the time of WithTimeout is over.
var ErrTimeout = errors.New("timeout")

// WithTimeout limits the time of Poll. 0 means no limit.
func WithTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, timeout, ErrTimeout)
}

// Poll calls f until it returns true or an error. It calls f again if the server is unreachable.
func (a *App) Poll(ctx context.Context, interval time.Duration, f wait.ConditionWithContextFunc) error {
	err := wait.PollUntilContextCancel(ctx, interval, true, func(ctx context.Context) (done bool, err error) {
		done, err = f(ctx)
		if err != nil && ExitCode(ctx, err) == ExitIncomplete {
			fmt.Fprintf(a.ErrOut, "retrying: %s\n", Message(err))
			return false, nil
		}
		return done, err
	})
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
