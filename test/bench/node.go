// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/crash"
)

const (
	// nodeTimeout is the timeout for all crashes of a benchmark.
	nodeTimeout = 10 * time.Minute
	// random replaces the name of a file for memory that cannot be compressed.
	random = ""
)

// node is this machine while its core dumps belong to a container of the control plane.
type node struct {
	*control
	bench   *bench
	handler *cluster.NodeHandler
	// dir is a short path, because core_pattern is limited to 127 bytes.
	dir string
	// corepipe is the core_pattern of the node handler.
	corepipe string
	// container contains the processes that crash.
	container *cluster.Container
	// env is the environment of the processes that crash.
	env []string
	// uploads is the number of dumps for which awaitUploads has waited.
	uploads int
}

// withNode runs f while the kernel sends core dumps to the node handler. It needs root.
func (b *bench) withNode(ctx context.Context, f func(context.Context, *node) error) error {
	return crash.WithSettings(func() (err error) { // may wait for other users of the settings
		ctx, cancel := context.WithTimeoutCause(ctx, nodeTimeout, fmt.Errorf("not done within %s", nodeTimeout))
		defer cancel()
		n := &node{bench: b, dir: filepath.Join(b.dir, "w")}
		defer os.RemoveAll(n.dir)
		if n.control, err = b.startControl(ctx); err != nil {
			return errors.Join(err, b.emptyStore())
		}
		defer func() {
			n.stop()
			err = errors.Join(err, b.emptyStore())
		}()
		if err := n.start(ctx); err != nil {
			return err
		}
		defer n.container.Remove()
		return f(ctx, n)
	})
}

func (n *node) start(ctx context.Context) (err error) {
	if n.server, err = n.system.StartAPIServer(ctx); err != nil {
		return err
	}
	if n.container, err = n.CreateContainer(ctx, metav1.ObjectMeta{Namespace: namespace, Name: pod}, container); err != nil {
		return err
	}
	if err := n.startHandler(ctx, n.dir); err != nil {
		return err
	}
	_, err = compileProcess(ctx, n.dir)
	return err
}

// startHandler starts the node handler with its spool in dir. args override its flags.
func (n *node) startHandler(ctx context.Context, dir string, args ...string) (err error) {
	dumps := filepath.Join(dir, "dumps")
	if err := os.MkdirAll(dumps, 0o755); err != nil {
		return err
	}
	n.uploads = 0
	// Otherwise the node handler would treat the existing pattern as the previous core handler.
	if err := setPattern("core"); err != nil {
		return err
	}
	flags := []string{
		"--capture=pipe", "--host-dir=" + filepath.Join(dir, "h"), "--corepipe=" + filepath.Join(n.bench.bin, "corepipe"),
		"--kernel-settings-interval=1h", "--min-free=1Gi",
		"--max-per-hour=1000000", "--max-per-stack-per-hour=1000000", "--max-per-namespace-per-hour=0",
	}
	n.handler, err = n.system.StartNodeHandler(ctx, dumps, append(flags, args...)...)
	if err != nil {
		return err
	}
	if err := n.handler.WaitUntilCapturing(ctx); err != nil {
		return err
	}
	pattern, err := os.ReadFile(patternFile)
	n.corepipe = strings.TrimSpace(string(pattern))
	return err
}

func (n *node) stopHandler() error {
	err := n.handler.Stop()
	n.handler = nil
	return err
}

// compileProcess compiles process.c into a directory, and returns the path of the program.
func compileProcess(ctx context.Context, dir string) (string, error) {
	program := filepath.Join(dir, "process")
	if out, err := exec.CommandContext(ctx, "gcc", "-O2", "-pthread", "-o", program, "test/bench/testdata/process.c").CombinedOutput(); err != nil {
		return "", fmt.Errorf("gcc: %w: %s", err, out)
	}
	return program, nil
}

// awaitUploads waits until the node handler has uploaded a number of further dumps.
func (n *node) awaitUploads(ctx context.Context, count int) error {
	n.uploads += count
	return awaitUploads(ctx, n.handler, n.uploads)
}
