// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// distantDebuggers measures gdb with all stacks, over a link with a round trip of 100 ms and 100
// Mbit/s. The peer downloads the core first. Only the cores of the JVM and of sessions have more
// than 100 MB in the store. The programs are on this machine, so the plugin does not download
// them.
var distantDebuggers = benchmark{
	results: []result{
		{name: "distant_python_stored_mib", Unit: "MiB"},
		{name: "distant_python_fetched_mib", Unit: "MiB", most: 5},
		{name: "distant_python_s", Unit: "s"},
		{name: "distant_python_time_vs_download", Unit: "ratio", Peer: "debug --download", most: 1.5},
		{name: "distant_jvm_stored_mib", Unit: "MiB", least: 100},
		{name: "distant_jvm_fetched_mib", Unit: "MiB", most: 10},
		{name: "distant_jvm_s", Unit: "s"},
		{name: "distant_jvm_time_vs_download", Unit: "ratio", Peer: "debug --download", most: 0.5},
		{name: "distant_threads_stored_mib", Unit: "MiB"},
		{name: "distant_threads_fetched_mib", Unit: "MiB", most: 1},
		{name: "distant_threads_s", Unit: "s"},
		{name: "distant_threads_time_vs_download", Unit: "ratio", Peer: "debug --download", most: 1.5},
		{name: "distant_sessions_stored_mib", Unit: "MiB", least: 200e6 / (1 << 20)},
		{name: "distant_sessions_fetched_mib", Unit: "MiB"},
		{name: "distant_sessions_s", Unit: "s"},
		{name: "distant_sessions_time_vs_download", Unit: "ratio", Peer: "debug --download", most: 0.85},
	},
	runs:   3,
	onNode: debugDistantCores,
}

func debugDistantCores(ctx context.Context, n *node) (values, error) {
	sources := filepath.Join(n.bench.repo, "test/bench/testdata")
	threads := filepath.Join(n.dir, "threads")
	sessions := filepath.Join(n.dir, "sessions")
	build := fmt.Sprintf("gcc -g -pthread -o %[2]s %[1]s/threads.c && g++ -O2 -g -pthread -o %[3]s %[1]s/sessions.cc", sources, threads, sessions)
	if _, _, err := n.bench.shell(ctx, build); err != nil {
		return nil, err
	}
	v := values{}
	for _, p := range []struct {
		name    string
		threads int
		command []string
	}{
		{"python", 50, []string{"/usr/bin/python3", sources + "/pool.py"}},
		{"jvm", 200, []string{"java", "-Xmx512m", sources + "/Pool.java"}},
		{"threads", 1000, []string{threads, "1000"}},
		{"sessions", 200, []string{sessions, "200", "850"}},
	} {
		if err := n.crashProgram(ctx, p.command...); err != nil {
			return nil, err
		}
		if err := n.debugNewestCore(ctx, v, "distant_"+p.name, p.threads); err != nil {
			return nil, err
		}
	}
	return v, nil
}

// crashProgram runs a command that crashes in the container, and waits for the upload of its dump.
func (n *node) crashProgram(ctx context.Context, command ...string) error {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir = n.dir
	cmd.SysProcAttr = n.container.Attributes()
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil || !cmd.ProcessState.Sys().(syscall.WaitStatus).CoreDump() {
		return errors.Join(fmt.Errorf("%q has ended without a core dump: %s", command, out), err)
	}
	return n.awaitUploads(ctx, 1)
}

// debugNewestCore prints all stacks of a core with and without a download, and adds the results
// with a prefix to v. The process had at least the given number of threads.
func (n *node) debugNewestCore(ctx context.Context, v values, prefix string, threads int) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	link := &distantLink{roundTrip: 100 * time.Millisecond, rate: 100_000_000 / 8}
	go link.serve(listener, strings.TrimPrefix(n.Server, "https://"))
	debug := func(flag string) (seconds, mib float64, err error) {
		command := fmt.Sprintf("kubectl-coredump debug -n %s %s --server=https://%s ", namespace, pod, listener.Addr()) +
			flag + " -- -batch -ex 'thread apply all bt'"
		out, took, err := n.bench.shell(ctx, command, "KUBECONFIG="+n.Admin)
		if err == nil && strings.Count(out, "\n#1 ") < threads {
			err = fmt.Errorf("%s: want %d stacks in the output: %.2000s", command, threads, out)
		}
		return took.Seconds(), float64(link.received.Swap(0)) / (1 << 20), err
	}
	peer, stored, err1 := debug("--download")
	ours, fetched, err2 := debug("--download=false")
	v[prefix+"_stored_mib"] = stored
	v[prefix+"_fetched_mib"] = fetched
	v[prefix+"_s"] = ours
	v[prefix+"_time_vs_download"] = ours / peer
	return errors.Join(err1, err2)
}
