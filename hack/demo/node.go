// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"example.io/coredump/test/cluster"
)

const (
	// nodeDir contains the files of the demo with a node. The name is fixed, so that a run finds
	// the state of an earlier one.
	nodeDir = "/tmp/coredump-demo"
	// exitNoNode is the exit code of the isolated process if the node has not started.
	exitNoNode = 3
	// stageTime is the maximum time for the start, and for the tour. Each needs less than a minute
	// on an idle machine.
	stageTime = 6 * time.Minute
)

// runWithNode runs the demo on a node, restores the machine, and returns the exit code. An error is
// the reason why this machine cannot run a node.
func runWithNode(ctx context.Context) (int, error) {
	if cluster.Outside() {
		if err := cluster.Unsupported(); err != nil {
			return 0, err
		}
	}
	syscall.Umask(0o022) // the user of sudo must reach userDir
	code, err := cluster.IsolatedWithoutLogs(nodeDir, func() int {
		code, err := runIsolated(ctx)
		if err == nil || ctx.Err() != nil {
			return 0
		}
		fmt.Fprintln(os.Stderr, "demo:", err)
		return code
	})
	switch {
	case errors.Is(err, cluster.ErrInUse):
		return 0, errors.Unwrap(err)
	case err != nil:
		fmt.Fprintln(os.Stderr, "demo:", err)
	case !cluster.Outside():
	case code == exitNoNode:
		return 0, errors.New("the node failed to start with the error above")
	default:
		fmt.Println("\nRemoved the node and restored the kernel settings.")
	}
	return code, nil
}

// runIsolated is the part of the demo in the network namespace of the node. With an error, it
// returns the exit code. It stops nothing, because cluster.Isolated does.
func runIsolated(ctx context.Context) (int, error) {
	node, err := startNode(ctx)
	if err != nil {
		return exitNoNode, err
	}
	if err := tour(ctx, node); err != nil {
		return 1, err
	}
	if os.Getenv("DEMO_EXIT") != "" {
		return 0, nil
	}
	return 1, servePage(ctx)
}

// startNode starts a cluster with one node, and installs the project with the recommended settings.
func startNode(ctx context.Context) (*cluster.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, stageTime)
	defer cancel()
	fmt.Println("      Starting Kubernetes")
	tools := os.Getenv("COREDUMP_CONTROLPLANE")
	c, err := cluster.Start(ctx, cluster.Options{Dir: nodeDir, Assets: tools, Node: true, MaxBackOff: 5 * time.Minute})
	if err != nil {
		return nil, err
	}
	assets := cluster.NodeAssets{Node: tools, Containerd: tools, Runc: tools, CNI: tools}
	assets.Pause = shopProgram(goodVersion)
	node, err := cluster.StartNode(ctx, c, cluster.Local, assets)
	if err != nil {
		return nil, err
	}
	fmt.Println("      Installing coredump")
	store, err := cluster.StartStoreAt(ctx, cluster.NodeAddress, filepath.Join(nodeDir, "s3"),
		os.Getenv("COREDUMP_S3SERVER"), "artifacts/s3/bucket-policy.json")
	if err != nil {
		return nil, err
	}
	_, err = cluster.Deploy(ctx, node, store, os.Getenv("COREDUMP_BIN"), ".", cluster.Overlay{
		Args:       []string{minFree},
		Components: []string{"recommended"},
	})
	return node, err
}
