// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// cpuTime measures the CPU time for a dump: of the kernel, corepipe, corestack and the node
// handler, which compresses it. The programs also copy the core to the disk, and hash it. The limit
// includes the hash, which is several times slower on processors without instructions for it.
var cpuTime = benchmark{
	runs: 5,
	results: []result{
		{name: "cpu_s_per_gib", Unit: "s"},
		{name: "cpu_vs_zstd", Unit: "ratio", Peer: "zstd -1 >file"},
		{name: "cpu_vs_zstd_sha256", Unit: "ratio", Peer: "zstd -1 >file and SHA-256", most: 1.6},
	},
	onNode: func(ctx context.Context, n *node) (values, error) {
		memory, err := n.bench.core(heldMiB << 20)
		if err != nil {
			return nil, err
		}
		n.env = touched
		zstd, err := n.crashCPU(ctx, memory, "zstd -1 --quiet >core")
		if err != nil {
			return nil, err
		}
		hash, err := hashCPU(heldMiB << 20)
		if err != nil {
			return nil, err
		}
		before, err := processCPU(n.handler.PID())
		if err != nil {
			return nil, err
		}
		command, args, _ := strings.Cut(strings.TrimPrefix(n.corepipe, "|"), " ")
		capture, err := n.crashCPU(ctx, memory, command+` "$@"`, args)
		if err == nil {
			err = n.awaitUploads(ctx, 1)
		}
		if err != nil {
			return nil, err
		}
		after, err := processCPU(n.handler.PID())
		progress("%.2fs CPU of the node handler", (after - before).Seconds())
		ours := (capture + after - before).Seconds()
		return values{
			"cpu_s_per_gib":      ours / (heldMiB / 1024.0),
			"cpu_vs_zstd":        ours / zstd.Seconds(),
			"cpu_vs_zstd_sha256": ours / (zstd + hash).Seconds(),
		}, err
	},
}

// crashCPU returns the CPU time of the kernel and of a command that handles the dump.
func (n *node) crashCPU(ctx context.Context, memory, command string, args ...string) (time.Duration, error) {
	d, err := n.crashWithScript(ctx, command+"\ntimes >times", memory, args...)
	if err != nil {
		return 0, err
	}
	times, err := os.ReadFile(filepath.Join(n.dir, "times"))
	total := d.cpu
	for field := range strings.FieldsSeq(string(times)) { // user and system time of the shell, and of its children
		t, e := time.ParseDuration(field)
		err = errors.Join(err, e)
		total += t
	}
	progress("%.2fs CPU with %s", total.Seconds(), command)
	return total, err
}
