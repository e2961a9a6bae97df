// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command demo demonstrates the project on this machine. With --node, the pods of a small shop
// crash on a real node, and the plugin explains why. Otherwise, or if the node cannot start, a
// process crashes, and a tenant downloads its core with kubectl.
//
// Run it with "make demo". It reads the paths of the programs from the environment: COREDUMP_BIN
// (this project), COREDUMP_CONTROLPLANE (kube-apiserver, etcd, kubectl and those of a node) and
// COREDUMP_S3SERVER (the S3 server). The programs that crash must be in its own directory. The
// cluster stays available until Ctrl-C. With DEMO_EXIT=1, the demo exits immediately.
//
// A workload has its program in shop/main.go, its Deployment in shop.go, and its commands in
// tour.go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/cluster"
)

func main() {
	node := flag.Bool("node", false, "start a node; needs root")
	parent := flag.Int("parent", os.Getppid(), "end when the process with this ID ends")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if cluster.Outside() {
		go endWith(*parent)
	}
	if *node {
		code, err := runWithNode(ctx)
		if err == nil {
			os.Exit(code)
		}
		fmt.Printf("The demo runs without a node, so it has no pods, rollout or web page: %v.\n", err)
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

// removeAtEnd removes dir when the caller calls remove, or when this process is killed.
func removeAtEnd(dir string) (remove func(), err error) {
	// The second attempt is for files that the servers wrote while the kernel ended them.
	cmd := exec.Command("sh", "-c", `cat; rm -rf "$0" || { sleep 1; rm -rf "$0"; }`, dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return func() {
		in.Close()
		_ = cmd.Wait()
	}, cmd.Start()
}

func runWithoutNode(ctx context.Context) (err error) {
	dir, err := os.MkdirTemp("", "coredump-test-demo-")
	if err != nil {
		return err
	}
	remove, err := removeAtEnd(dir)
	if err != nil {
		return err
	}
	defer remove()
	d := &demo{dir: dir, out: os.Stdout}
	defer d.stop()
	if err := d.setUp(ctx); err != nil {
		return err
	}
	if err := d.show(ctx); err != nil {
		return err
	}
	if os.Getenv("DEMO_EXIT") != "" {
		return nil
	}
	if err := giveToUser(dir); err != nil {
		return err
	}
	d.printNextSteps()
	<-ctx.Done()
	return nil
}
