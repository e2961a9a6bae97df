// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/socket"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/publish/reporting"
	"example.io/coredump/pkg/node/spool"
)

// handshakeTimeout is the maximum time for each step of the protocol with the kernel.
const handshakeTimeout = 10 * time.Second

// waitTimeout is the maximum time for which a crash waits for its turn. It must outlast the burst
// of another tenant. A waiting crash needs only a goroutine and two descriptors.
const waitTimeout = 10 * time.Second

// captureFromSocket captures dumps in mode socket until ctx ends. It listens on the socket before
// it changes the kernel settings.
func (c *Capturer) captureFromSocket(ctx context.Context, works func()) error {
	defer c.setCapturing(false)
	settings := c.settings()
	supported, err := settings.supportsSockets()
	if err != nil {
		return err
	}
	if !supported {
		return errors.New("--capture=socket requires Linux 6.17 or later: use --capture=pipe")
	}
	pattern, err := socketPattern(c.Socket)
	if err != nil {
		return fmt.Errorf("--core-socket: %w", err)
	}
	original, err := settings.original()
	if err != nil {
		return err
	}
	l, err := socket.Listen(c.Socket)
	if err != nil {
		return err
	}
	dumps := c.socketCapturer(ctx, original.handler())
	server := &socket.Server{
		Handle: func(ctx context.Context, crash *socket.Conn) {
			ctx, cancel := withGrace(ctx, c.Grace)
			defer cancel()
			dumps.Handle(ctx, crash)
		},
		// The node handler limits the captures. The traces of dropped dumps must not prevent them.
		MaxConcurrent: 2 * c.Config.MaxConcurrent, MaxWaiting: 16 * c.Config.MaxConcurrent,
		WaitTimeout: min(waitTimeout, time.Duration(c.Config.Deadline)), HandshakeTimeout: handshakeTimeout,
		OnRefused: func(reason socket.Refusal, err error) {
			socketRefused.WithLabelValues(string(reason)).Inc()
			klog.FromContext(ctx).V(2).Info("Refused connection to the coredump socket; no dump is captured",
				"reason", reason, "err", err)
		},
	}
	works()
	loops, ctx := errgroup.WithContext(ctx)
	loops.Go(func() error { return server.Serve(ctx, l) })
	loops.Go(func() error { return c.watchSocket(ctx, c.Socket) })
	loops.Go(func() error {
		c.maintainSettings(ctx, func(ctx context.Context) error {
			_, err := c.applySettings(ctx, settings, pattern)
			return err
		})
		return nil
	})
	return loops.Wait()
}

// watchSocket returns an error when ctx ends, or when the socket at path is removed or replaced.
// Clients can then no longer connect, so the caller must listen again.
func (c *Capturer) watchSocket(ctx context.Context, path string) error {
	original, err := os.Lstat(path)
	if err != nil {
		return fmt.Errorf("stat socket: %w", err)
	}
	return wait.PollUntilContextCancel(ctx, c.Interval, false, func(context.Context) (bool, error) {
		if now, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(now, original) {
			return false, fmt.Errorf("socket %s was removed or replaced", path)
		}
		return false, nil
	})
}

// withGrace returns a context that ends when the grace period after the end of ctx is over. Running
// captures need it during a shutdown, because no other program can read the rest of their dumps.
func withGrace(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		timer := time.AfterFunc(grace, cancel)
		context.AfterFunc(extended, func() { timer.Stop() })
	})
	return extended, func() { stop(); cancel() }
}

// socketCapturer returns a capturer of mode socket. forward is the previous core handler. Each one
// has its own Tracer.
func (c *Capturer) socketCapturer(ctx context.Context, forward string) *socket.Capturer {
	config := c.Config
	config.Forward = forward
	return &socket.Capturer{
		Spool: c.Spool, Config: &config, Handler: c.Handler, Namespaces: c.settings().Namespaces, HostRoot: "/proc/1/root",
		RunCorestack: publish.NewTracer(corestack.PathFor(c.Corepipe)).Run,
		OnForward:    func() { c.Reporter.Forwarded(ctx, spool.ModeSocket, reporting.ForwardedHost) },
		OnError:      func(err error) { c.Reporter.CaptureFailed(ctx, spool.ModeSocket, err) },
	}
}
