// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command bench measures what the project promises, and compares it with other programs:
//
//   - uploads with aws and rclone;
//   - downloads with as many constant bytes, and with kubectl and tar;
//   - both with aws, and downloads with one connection, if the store is behind a slow network;
//   - a debugger on a laptop's link with one that downloads the core first;
//   - the CPU time for a tar.gz with the time for its SHA-256;
//   - lists of dumps with lists from etcd;
//   - the overview of what fails in a namespace with kubectl get;
//   - the time for which a crashed process is held with a core file of the kernel, the shortest
//     possible core_pattern, systemd-coredump and pigz;
//   - that time without space on the node, with zstd and aws as the core handler;
//   - that time, and the time until a dump can be downloaded, with a core file on two disks;
//   - the size of ordinary cores with their data, and the time until they are unpacked with tar;
//   - the CPU time for a dump with that of zstd;
//   - the time for which a running process stops for a core dump with that of gcore.
//
// It also measures the memory of the programs, the time from a crash until users can read its stack
// trace, the time that reserved memory adds, the requests and the delay of watches, the cost
// of --capture-exits, and what debuggers read of a core that stays on the server.
//
// Both sides of a comparison run in turn with the same data on the same machine, so that the ratio
// depends little on it. The other side is the peer. A limit is the worst result that still passes.
// A ratio of times with the name A_vs_B says how many times as long A takes as B.
// All traffic stays on the loopback interface. The programs inherit GODEBUG, so cpu.sha=off
// imitates a processor without instructions for SHA-256.
//
// Run it with "make bench", which sets COREDUMP_BIN, COREDUMP_S3SERVER and COREDUMP_CONTROLPLANE
// (see hack/test-env.sh) and installs Debian packages (see hack/install-deps.sh). It prints the
// machine and the results as Markdown.
//
// A run takes over an hour and needs 20 GiB in TMPDIR. The benchmarks that dump real processes,
// of up to 8 GiB, need root: hold_, direct_, disk_, reserved_, ordinary_, crash_, snapshot_, cpu_,
// corepipe_first_byte_ms and rss_nodehandler_two_crashes_mib. So do exits_, python_heap_ and
// distant_. network_, holders_large, list_100k, groups_1m and demo_cold_cpu_minutes run only on
// request. A benchmark fails if its median breaks a limit, or if one run breaks a limit of memory.
//
// The benchmarks cluster_ also run only on request, and need root for their cgroups. They use the
// model of package scale; see clusterBenchmarks. With BENCH_HOLD=1, the selected one measures
// nothing, prints a kubeconfig, and keeps running.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"example.io/coredump/pkg/util/bytesize"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal also ends system calls that cannot be interrupted
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) (err error) {
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	name := flags.String("run", "", "comma-separated names or prefixes of the results to measure; "+usual+" selects those that need no request")
	output := flags.String("output", "_output/bench.json", "file for the results")
	size := flags.String("size", "4Gi", "size of the core for downloads; uploads use a quarter")
	dir := flags.String("dir", os.TempDir(), "directory for all files; needs five times --size of free space")
	if err := flags.Parse(args); err != nil {
		return err
	}
	chosen, err := choose(*name)
	if err != nil {
		return err
	}
	length, err := bytesize.Parse(*size)
	if err != nil {
		return fmt.Errorf("--size=%s: %w", *size, err)
	}
	b, err := setUp(ctx, *dir, length)
	defer func() { err = errors.Join(err, b.cleanUp()) }()
	if err != nil {
		return err
	}
	results, failed := measure(ctx, b, chosen)
	fmt.Printf("Machine: %s.\n\n", machine())
	printTable(os.Stdout, results)
	return errors.Join(failed, write(*output, results))
}
