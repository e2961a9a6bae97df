// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"testing"
	"time"
)

func TestPollReturnsAResultAtTheEndOfTheTime(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	err := New().Poll(ctx, time.Hour, func(context.Context) (done bool, err error) {
		cancel()
		return true, nil
	})
	if err != nil {
		t.Errorf("got error %v, want the result", err)
	}
}
