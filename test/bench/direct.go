// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"example.io/coredump/test/cluster"
)

// directHolds compares the hold of a direct upload with that of a core handler that compresses and
// uploads the core. Both release the process after its last byte. The node also computes the
// core's SHA-256, so the limit applies to the ratio in which the peer's time includes that.
var directHolds = benchmark{
	runs: 5,
	results: []result{
		{name: "direct_hold_vs_zstd_aws", Unit: "ratio", Peer: "zstd -1 | aws s3 cp -"},
		{name: "direct_hold_vs_zstd_aws_sha256", Unit: "ratio", Peer: "the same, and SHA-256", most: 1},
		{name: "direct_hold_ms", Unit: "ms"},
	},
	onNode: func(ctx context.Context, n *node) (values, error) {
		memory, err := n.bench.core(heldMiB << 20)
		if err != nil {
			return nil, err
		}
		peer, err1 := n.crashWithAWS(ctx, memory)
		hash, err2 := hashCPU(heldMiB << 20)
		if err := errors.Join(err1, err2, n.restartWithoutSpace(ctx)); err != nil {
			return nil, err
		}
		ours, err := n.crash(ctx, heldMiB, memory, nil)
		if err == nil {
			err = n.awaitDirect(ctx, "uploaded")
		}
		return values{
			"direct_hold_vs_zstd_aws":        ours.held.Seconds() / peer.held.Seconds(),
			"direct_hold_vs_zstd_aws_sha256": ours.held.Seconds() / (peer.held + hash).Seconds(),
			"direct_hold_ms":                 ours.held.Seconds() * 1000,
		}, err
	},
}

// directMemory measures the node handler during a direct upload and two other uploads. On a slow
// processor, the direct upload can miss its rate, but needs the same memory until then.
var directMemory = benchmark{
	results: []result{{name: "direct_rss_beside_two_uploads_mib", Unit: "MiB", most: 200}},
	onNode: func(ctx context.Context, n *node) (values, error) {
		if err := n.restartWithoutSpace(ctx); err != nil {
			return nil, err
		}
		core, err := n.bench.core(heldMiB << 20)
		if err != nil {
			return nil, err
		}
		// The files appear while the kernel holds the process.
		waiting := filepath.Join(n.dir, "waiting")
		script := fmt.Sprintf("for pod in a b; do mkdir -p %[1]s/$pod/app; cp %[2]s %[1]s/$pod/app; done; sync", waiting, core)
		if _, _, err := n.bench.shell(ctx, script); err != nil {
			return nil, err
		}
		_, err = n.crash(ctx, heldMiB, random, func() error { return os.Rename(waiting, filepath.Join(n.handler.Dir, namespace)) })
		if err := errors.Join(err, n.awaitDirect(ctx, "uploaded", "failed"), n.awaitUploads(ctx, 2)); err != nil {
			return nil, err
		}
		peak, err := peakMiB(n.handler.PID())
		return values{"direct_rss_beside_two_uploads_mib": peak}, err
	},
}

// restartWithoutSpace starts a node handler with the workers of the chart, and without space for
// any core.
func (n *node) restartWithoutSpace(ctx context.Context) error {
	if err := n.stopHandler(); err != nil {
		return err
	}
	return n.startHandler(ctx, n.dir, "--min-free=1000Ti", "--workers=2", "--compression-workers=1")
}

// awaitDirect waits for the first direct upload of the node handler. It returns an error unless
// that has one of the allowed results.
func (n *node) awaitDirect(ctx context.Context, allowed ...string) error {
	var got string
	err := n.handler.WaitFor(ctx, func(ctx context.Context) error {
		for _, got = range []string{"uploaded", "failed", "busy", "refused"} {
			if count, err := n.handler.Metric(ctx, `coredump_nodehandler_direct_uploads_total{result="`+got+`"}`); count > 0 || err != nil {
				return err
			}
		}
		return errors.New("no direct upload has ended")
	})
	if err == nil && !slices.Contains(allowed, got) {
		return fmt.Errorf("the direct upload has the result %s:\n%s", got, n.handler.Tail())
	}
	return err
}

// crashWithAWS crashes a process while zstd and the AWS CLI upload its core, and waits for that
// upload. The kernel starts the script in the network namespace of the host, and without variables.
// Only zstd keeps the kernel's pipe open.
func (n *node) crashWithAWS(ctx context.Context, memory string) (dump, error) {
	store := n.bench.store
	aws := fmt.Sprintf("nsenter --net=/proc/%d/ns/net env HOME=%s %s /usr/bin/aws --endpoint-url=%s s3 cp - s3://%s/aws/core.zst",
		os.Getpid(), n.dir, strings.Join(peerEnv(store), " "), store.Endpoint, cluster.Bucket)
	script := "rm -f fifo; mkfifo fifo\n{ exec <fifo; " + aws + " >aws.log 2>&1; echo $? >aws.new; mv aws.new aws.exit; } &\nexec zstd -1 --quiet >fifo"
	d, err := n.crashWithScript(ctx, script, memory)
	if err != nil {
		return d, err
	}
	var code []byte
	exit := filepath.Join(n.dir, "aws.exit")
	if err := cluster.Poll(ctx, func(context.Context) (err error) { code, err = os.ReadFile(exit); return err }); err != nil {
		return d, err
	}
	if string(code) != "0\n" {
		log, _ := os.ReadFile(filepath.Join(n.dir, "aws.log"))
		return d, fmt.Errorf("aws has exited with %s%s", code, log)
	}
	return d, os.Remove(exit)
}
