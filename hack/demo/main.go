// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command demo demonstrates the project on this machine. With --node, the pods of a small shop
// crash on a real node, and the plugin explains why (node.go, tour.go). Otherwise, the programs run
// as processes without any privilege, and upload one core (withoutnode.go). Both show the bucket,
// RBAC and gc (lifecycle.go).
//
// Run it with "make demo". It reads the paths of the programs from the environment: COREDUMP_BIN
// (this project), COREDUMP_CONTROLPLANE (kube-apiserver, etcd, kubectl and those of a node) and
// COREDUMP_S3SERVER (the S3 server). The programs that crash must be in _output/demo. The cluster
// stays available until Ctrl-C. With DEMO_EXIT=1, the demo exits immediately.
//
// A workload has its program in shop/main.go, its Deployment in shop.go, and its commands in
// tour.go.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"example.io/coredump/test/cluster"
)

const (
	// minFree lets the node handler keep dumps on a disk that is nearly full.
	minFree      = "--min-free=1%"
	bucketPolicy = "artifacts/s3/bucket-policy.json"
	// stageTime is the maximum time for the start, and for the tour. Each needs less than a minute
	// on an idle machine.
	stageTime = 6 * time.Minute
)

func main() {
	node := pflag.Bool("node", false, "start a node; needs root")
	parents := pflag.IntSlice("parents", []int{os.Getppid()}, "end when one of the processes with these IDs ends")
	pflag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if cluster.Outside() {
		for _, pid := range *parents {
			go endWith(pid)
		}
	}
	if *node {
		os.Exit(runWithNode(ctx))
	}
	if err := runWithoutNode(ctx); err != nil && ctx.Err() == nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

// endWith sends SIGTERM to this process when another one ends. make cannot pass on a SIGKILL.
func endWith(pid int) {
	fd, err := unix.PidfdOpen(pid, 0)
	for retry := err == nil; retry; retry = errors.Is(err, unix.EINTR) {
		_, err = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
	}
	if err == nil || errors.Is(err, unix.ESRCH) {
		_ = unix.Kill(os.Getpid(), unix.SIGTERM)
	}
}
