// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/capture/selfcheck"
	"example.io/coredump/pkg/node/health"
	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/pkg/node/publish/reporting"
	"example.io/coredump/pkg/node/spool"
)

// In these modes, the kernel settings stay unchanged. The other modes are spool.ModePipe and
// spool.ModeSocket.
const (
	// ModeFile is the mode in which pods write core files.
	ModeFile = "file"
	// ModeNone is the mode that records only exits, and reads no process.
	ModeNone = "none"
)

// Options define how the kernel passes crashes to the node handler. The flags of nodehandler
// describe them.
type Options struct {
	Mode                               string
	HostDir, ProcSys, Corepipe, Socket string
	PipeLimit                          int
	SuidDumpable                       string
	Force, RestoreOnExit               bool
	Interval                           time.Duration
	// PreparedDir is the dump directory if an init container has pointed core_pattern there for
	// mode file, and otherwise "". It must be a clean path.
	PreparedDir string
}

// ChangesKernel reports whether the mode changes the kernel settings to receive crashes.
func (o *Options) ChangesKernel() bool { return o.Mode != ModeFile && o.Mode != ModeNone }

// Capturer makes the kernel pass crashes to the handler. In mode pipe, it installs corepipe, which
// asks the handler and writes the dumps to the spool. In mode socket, it does that work itself.
// In mode file, it changes nothing, and reports a core_pattern with which pods get no cores.
type Capturer struct {
	*Options
	Config capture.Config
	// Grace is the time for which captures in mode socket continue after the end of Run's context.
	Grace      time.Duration
	Spool      *spool.Spool
	Handler    ipc.Handler
	Reporter   *reporting.Reporter
	Components *health.Components

	tests testCrashes
	// snapshots are those that the node handler takes itself.
	snapshots sync.WaitGroup
	// applied is true after the kernel settings have been applied once.
	applied bool
	// failing is true if the last attempt to apply them has failed.
	failing atomic.Bool
}

// LacksCores reports whether the kernel is known to pass no crashes to the node handler.
func (c *Capturer) LacksCores() bool { return !c.ChangesKernel() || c.failing.Load() }

func (c *Capturer) setCapturing(capturing bool) {
	c.failing.Store(!capturing)
	if capturing {
		Capturing.Set(1)
	} else {
		Capturing.Set(0)
	}
}

// Run captures crashes until ctx ends. It retries after failures.
func (c *Capturer) Run(ctx context.Context) {
	var loops sync.WaitGroup
	switch c.Mode {
	case spool.ModePipe:
		loops.Go(func() { c.Components.Retry(ctx, health.ComponentDecisions, c.serveCorepipe) })
		loops.Go(func() { c.installCorepipe(ctx) })
	case spool.ModeSocket:
		loops.Go(func() { c.Components.Retry(ctx, health.ComponentSocket, c.captureFromSocket) })
	case ModeFile:
		c.watchPattern(ctx)
	}
	loops.Wait()
}

// settings returns the manager of the host's kernel settings.
func (o *Options) settings() *Settings {
	return &Settings{Dir: o.HostDir, HostDir: o.HostDir, Socket: o.Socket, ProcSys: o.ProcSys, Namespaces: osthread.HostNamespaces()}
}

// maintainSettings calls apply, which applies the kernel settings, in intervals until ctx ends. It
// then restores the original settings if --restore-on-exit is set. It retries after failures.
func (c *Capturer) maintainSettings(ctx context.Context, apply func(context.Context) error) {
	c.Components.Retry(ctx, health.ComponentSettings, func(ctx context.Context, works func()) error {
		return wait.PollUntilContextCancel(ctx, c.Interval, true, func(ctx context.Context) (bool, error) {
			err := apply(ctx)
			c.setCapturing(err == nil)
			switch {
			case err == nil, errors.Is(err, errUnverified):
			case errors.Is(err, selfcheck.ErrFailed):
				c.Reporter.SettingsRefused(ctx, err.Error())
			case errors.Is(err, ErrForbidden), errors.Is(err, ErrOtherInstallation), errors.Is(err, ErrSocket):
				c.Reporter.SettingsRefused(ctx, err.Error()+"; to capture dumps anyway, set --force-core-pattern")
			default:
				return false, err
			}
			works()
			return false, nil
		})
	})
	c.RestoreAtEnd(ctx)
}

// applySettings applies the kernel settings.
//
// From the second time on, a difference means that another program has changed them, which is
// reported. The kernel then no longer starts earlier versions of corepipe, which are removed.
func (c *Capturer) applySettings(ctx context.Context, settings *Settings, pattern string) (Report, error) {
	want := Values{CorePattern: pattern, CorePipeLimit: strconv.Itoa(c.PipeLimit)}
	if c.SuidDumpable != "keep" {
		if _, err := os.Stat(filepath.Join(settings.ProcSys, string(SuidDumpable))); err != nil {
			return Report{}, fmt.Errorf("--suid-dumpable=%s: --proc-sys does not contain fs/suid_dumpable: %w", c.SuidDumpable, err)
		}
		want[SuidDumpable] = c.SuidDumpable
	}
	report, err := settings.apply(want, c.Force)
	if err != nil {
		return report, err
	}
	if len(report.Written) > 0 {
		klog.FromContext(ctx).Info("Applied kernel settings", "values", report.Written, "original", report.Original.Values)
	}
	if !c.applied {
		c.applied = true
		return report, nil
	}
	for _, d := range report.Drift {
		c.Reporter.SettingsRestored(ctx, path.Base(string(d.Sysctl)), d.String())
	}
	return report, settings.prune(pattern)
}

// RestoreAtEnd restores the original kernel settings if --restore-on-exit is set, unless ctx
// ended only because the spool was replaced. Calling it again has no effect.
func (o *Options) RestoreAtEnd(ctx context.Context) {
	if !o.RestoreOnExit || !o.ChangesKernel() {
		return
	}
	if errors.Is(context.Cause(ctx), spool.ErrReplaced) {
		return // the next Capturer applies the settings immediately
	}
	report, err := o.settings().restore()
	if err != nil {
		klog.FromContext(ctx).Error(err, "Failed to restore the host's core_pattern; run nodehandler uninstall")
	} else if len(report.Written) > 0 {
		klog.FromContext(ctx).Info("[coredump] Restored the original kernel settings", "written", report.Written)
	}
}
