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
	"syscall"
	"time"

	"example.io/coredump/test/cluster"
)

// bench contains what all benchmarks share.
type bench struct {
	// dir is the directory for all files, and repo that of the repository.
	dir, repo string
	// size is the length of the core for downloads, in bytes.
	size int64
	// bin and assets contain the programs of the project and of the control plane.
	bin, assets string
	store       *cluster.Store
}

// setUp starts the S3 server. The caller must clean up the returned bench, also after an error.
func setUp(ctx context.Context, parent string, size int64) (b *bench, err error) {
	b = &bench{size: size, bin: os.Getenv("COREDUMP_BIN"), assets: os.Getenv("COREDUMP_CONTROLPLANE")}
	server := os.Getenv("COREDUMP_S3SERVER")
	if b.bin == "" || b.assets == "" || server == "" {
		return b, errors.New("COREDUMP_BIN, COREDUMP_CONTROLPLANE and COREDUMP_S3SERVER must be set: use make bench")
	}
	if b.repo, err = os.Getwd(); err != nil {
		return b, err
	}
	// crash.WithSettings recognizes patterns by this name.
	if b.dir, err = os.MkdirTemp(parent, "coredump-test-b-"); err != nil {
		return b, err
	}
	if err := os.Chmod(b.dir, 0o755); err != nil {
		return b, err
	}
	b.store, err = cluster.StartStore(ctx, b.dir, server, filepath.Join("artifacts", "s3", "bucket-policy.json"))
	return b, err
}

// shell runs a shell command in an empty directory, and returns its output and duration. The
// command finds the programs of the project and of the control plane.
func (b *bench) shell(ctx context.Context, command string, env ...string) (out string, took time.Duration, err error) {
	dir, err := os.MkdirTemp(b.dir, "shell-")
	if err != nil {
		return "", 0, err
	}
	defer os.RemoveAll(dir)
	return b.shellIn(ctx, dir, command, env...)
}

// shellIn is shell in an existing directory.
func (b *bench) shellIn(ctx context.Context, dir, command string, env ...string) (out string, took time.Duration, err error) {
	cmd := exec.CommandContext(ctx, "bash", "-c", "set -eo pipefail; "+command)
	cmd.Dir = dir
	cmd.Env = append(env, "HOME="+b.dir, "PATH="+b.bin+":"+b.assets+":"+os.Getenv("PATH"), "GODEBUG="+os.Getenv("GODEBUG"))
	syscall.Sync()
	start := time.Now()
	output, err := cmd.CombinedOutput()
	took = time.Since(start)
	if err != nil {
		return "", took, fmt.Errorf("%s: %w: %s", command, err, output)
	}
	progress("%7.2fs %s", took.Seconds(), command)
	return string(output), took, nil
}

func (b *bench) cleanUp() error {
	if b.store != nil {
		b.store.Kill()
	}
	return os.RemoveAll(b.dir)
}

// emptyStore removes the files of all objects, so that they do not influence the next benchmark.
func (b *bench) emptyStore() error {
	defer syscall.Sync()
	return emptyDir(b.store.Data())
}

func emptyDir(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

// control is a control plane with the project installed.
type control struct {
	*cluster.Cluster
	system *cluster.System
	server *cluster.Process // apiserver, if it runs
	// handlerMiB is the peak memory of the node handler in startWithDumps.
	handlerMiB float64
}

// startControl starts a control plane. The caller must stop it, also after an error.
func (b *bench) startControl(ctx context.Context) (*control, error) {
	c, err := b.startKubernetes(ctx)
	if err == nil {
		c.system, err = cluster.Install(ctx, c.Cluster, b.store, b.bin, b.repo)
	}
	return c, err
}

// startKubernetes is like startControl, without the project.
func (b *bench) startKubernetes(ctx context.Context) (*control, error) {
	c := &control{}
	// Not the same name again: client-go caches the certificate authority of a file.
	dir, err := os.MkdirTemp(b.dir, "controlplane-")
	if err != nil {
		return c, err
	}
	c.Cluster, err = cluster.Start(ctx, cluster.Options{Dir: dir, Assets: b.assets})
	return c, err
}

func (c *control) stop() {
	if c.system != nil {
		c.system.Stop()
	}
	if c.Cluster != nil {
		c.Cluster.Stop()
		os.RemoveAll(c.Dir)
	}
}

// peakMiB returns the largest resident set size of a process: VmHWM in proc_pid_status(5).
func peakMiB(pid int) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	_, err = fmt.Sscan(peak, &kib)
	return kib / 1024, err
}

func progress(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }
