// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/klog/v2"
	"k8s.io/klog/v2/ktesting"

	"example.io/coredump/pkg/storage"
)

// pings is a bucket that only supports Ping.
type pings struct {
	storage.Bucket
	ping func() error
}

func (p pings) Ping(context.Context) error { return p.ping() }

func TestServerIsReadyAfterAPing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := &storeCheck{}
		if check.ready(nil) == nil {
			t.Error("ready before the first ping")
		}
		n := 0
		check.wait(t.Context(), pings{ping: func() error {
			if n++; n == 1 {
				return errors.New("not yet")
			}
			if check.ready(nil) == nil {
				t.Error("ready before a ping has succeeded")
			}
			return nil
		}}, time.Minute)
		if n != 2 || check.ready(nil) != nil {
			t.Errorf("after %d pings: %v", n, check.ready(nil))
		}
	})
}

func TestInterruptedPingDoesNotHideADenial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := ktesting.NewLogger(t, ktesting.NewConfig(ktesting.BufferLogs(true)))
		next := storage.ErrDenied
		new(storeCheck).wait(klog.NewContext(t.Context(), log), pings{ping: func() error {
			err := next
			next = context.DeadlineExceeded
			return err
		}}, time.Minute)
		if text := log.GetSink().(ktesting.Underlier).GetBuffer().String(); !strings.Contains(text, "access denied") {
			t.Errorf("the log is %q, want the denial", text)
		}
	})
}

func TestServerIsReadyAfterATimeout(t *testing.T) {
	check := &storeCheck{}
	check.wait(t.Context(), pings{ping: func() error { return errors.New("unavailable") }}, time.Millisecond)
	if err := check.ready(nil); err != nil {
		t.Errorf("after the timeout: %v", err)
	}
}
