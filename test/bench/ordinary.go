// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// These benchmarks crash ordinary programs, whose cores are mostly unused memory. They compare the
// size of the core with its pages that have data. They also compare the hold, and the time until a
// user has unpacked the core, with the kernel's core file and tar.
var (
	ordinaryNode = ordinary("node", 1.2, 0.25, script{`exec node "$0/orders.js"`, true})
	ordinaryPool = ordinary("pool", 1.2, 0.25, script{`gcc -O1 -pthread -o pool "$0/pool.c" && exec ./pool`, true})
	ordinaryJava = ordinary("java", 0, 0, script{ // as the first process, a JVM dumps no core
		`javac -d . "$0/Orders.java" && exec java -XX:+UseG1GC -Xmx8g -XX:-UsePerfData -XX:+SuppressFatalErrorMessage Orders`, false})
)

// script starts a program that prints a line, and crashes at its next input.
type script struct {
	// text gets the directory testdata/ordinary in $0.
	text string
	// isFirst runs it as the first process of a container. The upload of any other process first
	// waits two seconds for the log of its parent.
	isFirst bool
}

// ordinary returns the benchmark for a script. mostSize and mostTime are the limits of the ratios,
// or 0.
func ordinary(name string, mostSize, mostTime float64, s script) benchmark {
	prefix := "ordinary_" + name
	return benchmark{
		runs: 3,
		results: []result{
			{name: prefix + "_mib", Unit: "MiB"},
			{name: prefix + "_size_vs_data", Unit: "ratio", Peer: "the pages with data", most: mostSize},
			{name: prefix + "_hold_ms", Unit: "ms"},
			{name: prefix + "_hold_vs_file", Unit: "ratio", Peer: "the kernel writes a file"},
			{name: prefix + "_unpacked_s", Unit: "s"},
			{name: prefix + "_unpacked_vs_tar", Unit: "ratio", Peer: "that file, tar -cz and tar -xz", most: mostTime},
		},
		onNode: func(ctx context.Context, n *node) (values, error) {
			file, err := n.unpackKernelCore(ctx, s)
			if err != nil {
				return nil, err
			}
			ours, err := n.unpackDump(ctx, s)
			return values{
				prefix + "_mib":             float64(ours.bytes) / (1 << 20),
				prefix + "_size_vs_data":    float64(ours.bytes) / float64(file.bytes),
				prefix + "_hold_ms":         ours.held.Seconds() * 1000,
				prefix + "_hold_vs_file":    ours.held.Seconds() / file.held.Seconds(),
				prefix + "_unpacked_s":      ours.unpacked.Seconds(),
				prefix + "_unpacked_vs_tar": ours.unpacked.Seconds() / file.unpacked.Seconds(),
			}, err
		},
	}
}

// unpackedCore describes the way of a core to a user. The times count from the crash.
type unpackedCore struct {
	held, unpacked time.Duration
	bytes          int64
}

// unpackKernelCore lets the kernel write the core of a script to a file, and packs and unpacks it.
// The bytes of the result are those of the pages with data.
func (n *node) unpackKernelCore(ctx context.Context, s script) (c unpackedCore, err error) {
	if err := setPattern(filepath.Join(n.dir, "core.%P")); err != nil {
		return c, err
	}
	d, err := n.crashScript(ctx, s)
	if err := errors.Join(err, setPattern(n.corepipe)); err != nil {
		return c, err
	}
	c.held = d.held
	name := fmt.Sprint("core.", d.pid)
	core := filepath.Join(n.dir, name)
	defer os.Remove(core)
	_, took, err := n.bench.shell(ctx, "tar -czf core.tar.gz -C "+n.dir+" "+name+" && tar -xzf core.tar.gz")
	if err != nil {
		return c, err
	}
	c.unpacked = c.held + took
	c.bytes, err = bytesWithData(core)
	return c, err
}

// unpackDump lets the node capture the core of a script, and downloads and unpacks it.
func (n *node) unpackDump(ctx context.Context, s script) (c unpackedCore, err error) {
	d, err := n.crashScript(ctx, s)
	if err != nil {
		return c, err
	}
	c.held = d.held
	released := time.Now()
	if err := n.awaitUploads(ctx, 1); err != nil {
		return c, err
	}
	uploaded := time.Since(released)
	config := "KUBECONFIG=" + n.Admin
	const newest = `--sort-by=.spec.process.time -o jsonpath='{.items[-1].metadata.name} {.items[-1].status.size}'`
	out, _, err := n.bench.shell(ctx, "kubectl get coredumps -n "+namespace+" "+newest, config)
	if err != nil {
		return c, err
	}
	var name string
	if _, err := fmt.Sscan(out, &name, &c.bytes); err != nil {
		return c, fmt.Errorf("read the newest dump from %q: %w", out, err)
	}
	_, took, err := n.bench.shell(ctx, rawDownload(name, "dump", "tar.gz")+" | tar -zx", config)
	c.unpacked = c.held + uploaded + took
	return c, err
}

// crashScript runs a script in the container, and lets it crash. The result lacks the CPU time.
func (n *node) crashScript(ctx context.Context, s script) (dump, error) {
	cmd := exec.CommandContext(ctx, "sh", "-c", "ulimit -c unlimited; "+s.text, filepath.Join(n.bench.repo, "test/bench/testdata/ordinary"))
	cmd.Dir = n.dir
	cmd.SysProcAttr = n.container.Attributes()
	if s.isFirst {
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWPID
	}
	var messages strings.Builder
	cmd.Stderr = &messages
	input, err1 := cmd.StdinPipe()
	output, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2); err != nil {
		return dump{}, err
	}
	if err := cmd.Start(); err != nil {
		return dump{}, err
	}
	_, _ = fmt.Fscanln(output, new(string)) // after an error, the status shows that there is no core
	start := time.Now()
	_, _ = fmt.Fprintln(input, "crash")
	_ = cmd.Wait()
	held := time.Since(start)
	if !cmd.ProcessState.Sys().(syscall.WaitStatus).CoreDump() {
		return dump{}, fmt.Errorf("%s ended without a core dump: %v: %s", s.text, cmd.ProcessState, &messages)
	}
	progress("held for %.3fs", held.Seconds())
	return dump{pid: cmd.Process.Pid, held: held}, nil
}

// bytesWithData returns the size of the pages of a file that have other bytes than zeros.
func bytesWithData(file string) (n int64, err error) {
	f, err := os.Open(file)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	page, zeros := make([]byte, os.Getpagesize()), make([]byte, os.Getpagesize())
	for {
		size, err := io.ReadFull(f, page)
		if !bytes.Equal(page[:size], zeros[:size]) {
			n += int64(size)
		}
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return n, nil
		} else if err != nil {
			return 0, err
		}
	}
}
