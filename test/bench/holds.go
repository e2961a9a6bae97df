// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"example.io/coredump/test/cluster"
)

// touched makes a process use and free memory directly before its crash. A hypervisor can take free
// memory back after two seconds (Documentation/mm/free_page_reporting.rst). To get it again for the
// page cache then takes longer than to write the core, for each program.
var touched = []string{fmt.Sprint("TOUCHED_MIB=", 2*heldMiB)}

// holds compares the time for which the kernel holds a crashed process with the time in which it
// writes the core to a file next to the spool, and with that of the shortest core_pattern.
var holds = benchmark{
	runs: 5,
	results: []result{
		{name: "hold_pipe_vs_file", Unit: "ratio", Peer: "the kernel writes a file", most: 0.8},
		{name: "hold_pipe_vs_cat", Unit: "ratio", Peer: "cat >/dev/null"}, // writes nothing, so it has no limit
		{name: "hold_pipe_ms", Unit: "ms"},
	},
	onNode: func(ctx context.Context, n *node) (values, error) {
		n.env = nil // cat needs no page cache
		cat, err1 := n.crashWithScript(ctx, "exec cat >/dev/null", random)
		n.env = touched
		file, err2 := n.crashToFile(ctx)
		pipe, err3 := n.crashAndUpload(ctx, heldMiB, nil)
		return values{
			"hold_pipe_vs_file": pipe.held.Seconds() / file.held.Seconds(),
			"hold_pipe_vs_cat":  pipe.held.Seconds() / cat.held.Seconds(),
			"hold_pipe_ms":      pipe.held.Seconds() * 1000,
		}, errors.Join(err1, err2, err3)
	},
}

// untouchedHolds compares that time without touched, also with core handlers that compress.
var untouchedHolds = benchmark{
	runs: 3,
	results: []result{
		{name: "hold_untouched_ms", Unit: "ms"},
		{name: "hold_untouched_vs_file", Unit: "ratio", Peer: "the kernel writes a file"},
		{name: "hold_systemd_vs_pipe", Unit: "ratio", Peer: "systemd-coredump", least: 1},
		{name: "hold_pigz_vs_pipe", Unit: "ratio", Peer: "pigz >file", least: 4},
	},
	onNode: func(ctx context.Context, n *node) (values, error) {
		systemd, err1 := n.crashWithSystemd(ctx)
		pigz, err2 := n.crashWithScript(ctx, "exec pigz >core", random)
		file, err3 := n.crashToFile(ctx)
		pipe, err4 := n.crashAndUpload(ctx, heldMiB, nil)
		return values{
			"hold_untouched_ms":      pipe.held.Seconds() * 1000,
			"hold_untouched_vs_file": pipe.held.Seconds() / file.held.Seconds(),
			"hold_systemd_vs_pipe":   systemd.held.Seconds() / pipe.held.Seconds(),
			"hold_pigz_vs_pipe":      pigz.held.Seconds() / pipe.held.Seconds(),
		}, errors.Join(err1, err2, err3, err4)
	},
}

// crashToFile crashes a process while the kernel writes cores to a file, and removes the file.
func (n *node) crashToFile(ctx context.Context) (dump, error) {
	core := filepath.Join(n.dir, "core")
	d, err := n.crashWith(ctx, core+".%P", random)
	if err != nil {
		return d, err
	}
	return d, os.Remove(fmt.Sprint(core, ".", d.pid))
}

// crashWithSystemd crashes a process while systemd-coredump is the core handler, and removes the
// dump that it stores. The program starts a second instance of itself through a socket of systemd.
func (n *node) crashWithSystemd(ctx context.Context) (d dump, err error) {
	const socket = "/run/systemd/coredump"
	program := filepath.Join(n.system.Repo, "_output/systemd-coredump/lib/systemd/systemd-coredump") // see hack/install-deps.sh
	if _, err := os.Stat(socket); err != nil {                                                       // systemd is not running
		p, err := cluster.StartProcess(n.dir, "systemd", nil, "/usr/bin/systemd-socket-activate", "--seqpacket", "--accept", "--listen="+socket, program)
		if err != nil {
			return d, err
		}
		defer os.Remove(socket)
		defer p.Kill()
		if err := p.WaitFor(ctx, func(context.Context) error { _, err := os.Stat(socket); return err }); err != nil {
			return d, err
		}
	}
	pattern := "|" + program + " %P %u %g %s %t 9223372036854775808 %h %d" // as in its package
	if d, err = n.crashWith(ctx, pattern, random); err != nil {
		return d, err
	}
	return d, cluster.Poll(ctx, func(context.Context) error {
		stored, err := filepath.Glob(fmt.Sprintf("/var/lib/systemd/coredump/core.process.*.%d.*", d.pid))
		if err != nil || len(stored) != 1 {
			return fmt.Errorf("systemd-coredump has stored %v, %w", stored, err)
		}
		return os.Remove(stored[0])
	})
}
