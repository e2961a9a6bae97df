// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"example.io/coredump/pkg/util/debugid"
	"example.io/coredump/test/cluster"
)

// buildStripped builds process with a new build ID, so that the node uploads it again. Its debug
// file ends with 160 MiB of random bytes. They cost a checksum and an upload, but no parsing.
const buildStripped = `gcc -O2 -g -pthread -Wl,--build-id=uuid -o process "$REPO/test/bench/testdata/process.c"
objcopy --only-keep-debug process process.debug; head -c 160M /dev/urandom >>process.debug
objcopy --strip-all --add-gnu-debuglink=process.debug process`

// debugHolds compares how long the kernel holds a stripped program with and without its debug file,
// in a capture mode. The node stores the program and that file.
func debugHolds(mode string) benchmark {
	ratio := "hold_debug_" + mode + "_vs_stripped"
	return benchmark{
		runs:    5,
		results: []result{{name: ratio, Unit: "ratio", Peer: "the program without its debug file", most: 1.25}},
		onNode: func(ctx context.Context, n *node) (values, error) {
			modes, _ := os.ReadFile("/proc/sys/kernel/core_modes")
			if mode == "socket" && !strings.Contains(string(modes), mode) {
				return nil, fmt.Errorf("%w: this kernel has no coredump sockets", errSkipped)
			}
			if err := n.stopHandler(); err != nil {
				return nil, err
			}
			socket := n.dir + "/run/s" // the node handler closes its directory to other users
			err := n.startHandler(ctx, n.dir, "--store-modules", "--capture="+mode, "--core-socket="+socket)
			if err != nil {
				return nil, err
			}
			n.env = touched
			without, err1 := n.crashStripped(ctx, "rm process.debug", 0)
			with, err2 := n.crashStripped(ctx, "", 1)
			return values{ratio: with.held.Seconds() / without.held.Seconds()}, errors.Join(err1, err2)
		},
	}
}

// crashStripped runs a script after buildStripped, and crashes the program. It waits for its dump,
// and for a number of further debug files in the store.
func (n *node) crashStripped(ctx context.Context, script string, debugFiles int) (dump, error) {
	pattern := filepath.Join(n.bench.store.Data(), "_modules/*/*", debugid.Prefix+"*.json")
	stored := func() int {
		found, _ := filepath.Glob(pattern) // the pattern is valid
		return len(found)
	}
	want := stored() + debugFiles
	if _, _, err := n.bench.shellIn(ctx, n.dir, buildStripped+"\n"+script+"\nsync", "REPO="+n.system.Repo); err != nil {
		return dump{}, err
	}
	d, err := n.crashAndUpload(ctx, heldMiB, nil)
	if err != nil {
		return d, err
	}
	return d, cluster.Poll(ctx, func(context.Context) error {
		if got := stored(); got != want {
			return fmt.Errorf("the store has %d debug files, want %d", got, want)
		}
		return nil
	})
}
