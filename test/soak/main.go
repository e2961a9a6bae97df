// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command soak lets processes with known memory crash on the real kernel, while it kills corepipe,
// corestack, the node handler, both API servers and gc at random, while the store is away, slow or
// full, and while the spool has no space. Run it with "make soak".
//
// A run consists of rounds of at most three minutes, each with its own namespace. After each round,
// the faults end, and these conditions must become true:
//
//   - No crash is counted twice, and the groups count as many crashes as the list. That stays true
//     during the next round, in which gc removes the dumps.
//   - No crash is lost, unless corepipe was killed before it had created the entry with meta.json.
//   - Each dump that is not marked as truncated contains the memory of its process, when a user of
//     the namespace downloads it with the plugin. Only a kill of corepipe, an hourly limit or a
//     full spool during the faults excuses a dump that is marked or missing.
//   - The spool is empty, and the servers have as much memory and as many descriptors as before the
//     first round, within the limits of resources.go. A kill would hide a leak, so the servers are
//     not killed in the first quarter of a run.
//
// The last round continues until each fault has occurred, and there were 1,000 kills for each hour.
// The seed determines the memory of the processes and the random choices, but not how they overlap.
//
// A run needs root, cgroup v2, gcc, and a machine without a container runtime. At any duration, it
// needs at most 3 GB in /tmp, and 1 GiB of memory for the bucket. It has its own network namespace,
// and restores the machine also after a kill; see cluster.Isolated. Only a failed run leaves its
// logs, in /tmp/coredump-test-soak.logs.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"syscall"
	"time"

	"example.io/coredump/test/cluster"
)

// dir contains all files of a run. The name is short because of the limit of core_pattern, and
// fixed, so that a run finds the state of an earlier one.
const dir = "/tmp/coredump-test-soak"

var (
	duration = flag.Duration("duration", time.Hour, "SOAK: duration of the run, without its start and its last check")
	seed     = flag.Uint64("seed", 0, "SEED: seed of the random choices; 0 selects a new one")
	pause    = flag.Duration("pause", 4*time.Second, "average time between two faults of a server")
	// Repeats can wait on the node for two minutes. Go can need two collections to return unused
	// memory, and they are two minutes apart in an idle program.
	waitTimeout = flag.Duration("wait", 6*time.Minute, "maximum time until a condition is true")
)

func main() {
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "soak: SOAK and other durations must be positive, with the unit s, m or h, such as 90s or 24h. SEED is a number without a sign.")
		flag.PrintDefaults()
	}
	flag.Parse()
	if *duration <= 0 || *pause <= 0 || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	if err := cluster.Unsupported(); err != nil {
		skip(err)
	}
	code, err := cluster.Isolated(dir, inside)
	if errors.Is(err, cluster.ErrInUse) {
		skip(err)
	}
	if err == nil && code == 0 && cluster.Outside() {
		err = os.RemoveAll(dir + ".logs")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		code = 1
	}
	os.Exit(code)
}

// skip prints why the soak cannot run. It fails if the end-to-end tests are required.
func skip(why error) {
	fmt.Fprintf(os.Stderr, "=== SKIPPED, NOT PASSED: the soak needs root, cgroup v2 and no container runtime: %v ===\n", why)
	if os.Getenv("COREDUMP_E2E") == "required" {
		os.Exit(1)
	}
	os.Exit(0)
}

// inside runs the soak in the network namespace, and returns the exit code. cluster.Isolated ends
// all processes afterward.
func inside() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if *seed == 0 {
		*seed = rand.Uint64()
	}
	fmt.Printf("soak: SOAK=%s SEED=%d\n", *duration, *seed)
	s := &soak{random: rand.New(rand.NewPCG(*seed, 0)), faults: &tally{counts: map[string]int{}}}
	err := s.start(ctx)
	if err == nil {
		err = s.run(ctx)
	}
	if err != nil {
		fmt.Printf("FAIL: %v\nSEED=%d; %s; the logs are in %s.logs\n", err, *seed, s.faults, dir)
		return 1
	}
	fmt.Printf("PASS: %d crashes; %s\n", s.crashes.Load(), s.faults)
	return 0
}
