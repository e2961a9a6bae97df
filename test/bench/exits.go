// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/cluster"
)

// idleContainers is the default limit of pods on a node.
const idleContainers = 110

// idleExits measures what --capture-exits adds to the node handler while no container ends. Two
// node handlers run at the same time, and one has the flag. The cgroups are real. This program
// simulates the container runtime, so the result includes its CPU time.
var idleExits = benchmark{
	results: []result{
		{name: "exits_added_cpu_percent", Unit: "% of a core", most: 1.5},
		{name: "exits_added_rss_mib", Unit: "MiB", most: 10},
	},
	measure: func(ctx context.Context, b *bench) (values, error) {
		c, err := b.startControl(ctx)
		defer c.stop()
		if err != nil {
			return nil, err
		}
		node := &idleNode{}
		defer node.stop()
		if err := node.start(ctx, filepath.Join(b.dir, "cri.sock")); err != nil {
			return nil, err
		}
		without, err := c.startIdleHandler(ctx, filepath.Join(b.dir, "x0"), node)
		if err != nil {
			return nil, err
		}
		with, err := c.startIdleHandler(ctx, filepath.Join(b.dir, "x1"), node, "--capture-exits")
		if err != nil {
			return nil, err
		}
		// New containers are sampled more often, and the heap needs some collections to reach its
		// size.
		const warmup, period = 20 * time.Second, 90 * time.Second
		var cpu [2]time.Duration
		for i, d := range []time.Duration{warmup, period} {
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-time.After(d):
			}
			more, err1 := processCPU(with.PID())
			less, err2 := processCPU(without.PID())
			runtime, err3 := processCPU(os.Getpid())
			if err := errors.Join(err1, err2, err3); err != nil {
				return nil, err
			}
			progress("CPU time: %s instead of %s, and %s of the runtime", more, less, runtime)
			cpu[i] = more - less + runtime
		}
		more, err1 := peakMiB(with.PID())
		less, err2 := peakMiB(without.PID())
		progress("%d lists of containers; %.1f MiB instead of %.1f", node.lists.Load(), more, less)
		return values{"exits_added_cpu_percent": 100 * (cpu[1] - cpu[0]).Seconds() / period.Seconds(), "exits_added_rss_mib": more - less},
			errors.Join(err1, err2, node.checkSampled())
	},
}

// startIdleHandler starts a node handler that changes kernel settings only in dir.
func (c *control) startIdleHandler(ctx context.Context, dir string, n *idleNode, args ...string) (*cluster.NodeHandler, error) {
	err := errors.Join(os.MkdirAll(dir+"/kernel/random", 0o755), os.MkdirAll(dir+"/dumps", 0o755))
	for name, value := range map[string]string{"core_pattern": "core\n", "core_pipe_limit": "0\n", "random/boot_id": "b\n"} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, "kernel", name), []byte(value), 0o600))
	}
	if err != nil {
		return nil, err
	}
	return c.system.StartNodeHandler(ctx, dir+"/dumps", append(args, "--capture=pipe", "--proc-sys="+dir, "--host-dir="+dir, "--min-free=1Gi",
		"--corepipe="+filepath.Join(c.system.Bin, "corepipe"), "--cri-endpoint=unix://"+n.socket, "--cgroup-root="+cgroupRoot)...)
}

// processCPU returns the CPU time of a process. The ID of its clock is that of
// clock_getcpuclockid(3).
func processCPU(pid int) (time.Duration, error) {
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil {
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}
