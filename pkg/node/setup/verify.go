// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/selfcheck"
)

const (
	// maxFailedTests is the number of consecutive failed tests after which corepipe counts as
	// broken. There is one test per interval, so that a short overload of the node does not
	// matter.
	maxFailedTests = 6
	// retryFactor is the number of intervals after which a broken corepipe is tested again.
	// During the test, crashes on the node are lost.
	retryFactor = 30
)

// errUnverified means that the host has its settings again until the next test of corepipe.
var errUnverified = errors.New("corepipe has not passed its test yet")

// corepipeVerifier checks that corepipe can store dumps, after each change of core_pattern, and
// after corepipe has logged an error. If it cannot, the original core_pattern is restored, so that
// the previous core handler gets the dumps.
//
// Until corepipe has passed one test, the host keeps its core handler between the tests. Nodes that
// are containers share the settings with each other and with their machine, and can be deleted at
// any time.
type corepipeVerifier struct {
	capturer *Capturer
	settings *Settings

	pattern  string // that passed the test
	failures int    // since the last success
	err      error  // if corepipe is broken
	retry    time.Time
	// logged is the result of lastLogged before the last successful test.
	logged time.Time
	// onTrial is true if corepipe has passed no test since it has replaced the handler of the host.
	onTrial bool
}

// broken returns an error while corepipe is broken and must not be tested again yet.
func (v *corepipeVerifier) broken() error {
	if v.err != nil && time.Now().Before(v.retry) {
		return v.err
	}
	return nil
}

// verify tests corepipe if that is necessary, after the settings have been applied. It returns
// errUnverified, or an error that wraps selfcheck.ErrFailed if corepipe is broken.
func (v *corepipeVerifier) verify(ctx context.Context, pattern string, applied Report) error {
	logged := v.lastLogged()
	if v.pattern == pattern && len(applied.Written) == 0 && logged.Equal(v.logged) {
		return nil
	}
	if applied.Replaced && v.pattern == "" {
		v.onTrial = true
	}
	err := v.capturer.tests.verify(ctx, &selfcheck.Test{
		Program: v.capturer.Corepipe, Pattern: pattern, Dir: v.settings.Dir, Spool: v.capturer.Spool.Path(),
	})
	switch {
	case err == nil:
		klog.FromContext(ctx).Info("[coredump] Verified that corepipe can store core dumps")
		*v = corepipeVerifier{capturer: v.capturer, settings: v.settings, pattern: pattern, logged: logged}
		return nil
	case ctx.Err() != nil, !errors.Is(err, selfcheck.ErrFailed), v.capturer.isCapturing():
		klog.FromContext(ctx).V(2).Info("Failed to test corepipe; trying again", "err", err)
	default:
		v.pattern = ""
		if v.failures++; v.failures < maxFailedTests {
			klog.FromContext(ctx).Info("[coredump] Test crash was not captured; trying again", "err", err, "attempt", v.failures)
		} else {
			v.err = err
		}
	}
	switch {
	case v.err != nil:
		v.retry = time.Now().Add(retryFactor * v.capturer.Interval)
		return errors.Join(v.err, v.restore(applied))
	case v.onTrial && v.failures > 0:
		return cmp.Or(v.restore(applied), errUnverified)
	}
	return nil
}

// lastLogged returns the time at which corepipe has last logged an error, or zero. Only corepipe
// notices some changes, as when the host's dump directory is renamed.
func (v *corepipeVerifier) lastLogged() time.Time {
	info, err := os.Lstat(filepath.Join(v.settings.Dir, capture.LogTimeFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// restore restores the original settings, unless they are a guess. Another node on the same kernel
// can then have set the pattern, and only that node knows the original.
func (v *corepipeVerifier) restore(applied Report) error {
	if applied.Original.Lost {
		return nil
	}
	_, err := v.settings.restore()
	return err
}

// isCapturing reports whether corepipe is capturing dumps. It then works, even if the kernel had no
// free slot for the test.
func (c *Capturer) isCapturing() bool {
	names, err := c.Spool.Incoming()
	return err == nil && len(names) > 0
}
