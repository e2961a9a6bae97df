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
	"syscall"
	"time"

	"example.io/coredump/test/cluster"
)

// The container of all uploaded cores.
const (
	namespace = "bench"
	pod       = "pod-0"
	container = "app"
)

// uploads compares the node handler with other tools and their defaults, for a quarter of --size.
// downloads measures its memory for the whole size.
var uploads = benchmark{
	runs: 3,
	results: []result{
		{name: "rss_nodehandler_mib", Unit: "MiB", most: 100},
		{name: "upload_time_vs_awscli", Unit: "ratio", Peer: "aws s3 cp"},
		{name: "upload_time_vs_rclone", Unit: "ratio", Peer: "rclone copyto"},
		{name: "upload_mib_s", Unit: "MiB/s"},
	},
	measure: measureUploads,
}

func measureUploads(ctx context.Context, b *bench) (values, error) {
	size := b.size / 4
	core, err := b.core(size)
	if err != nil {
		return nil, err
	}
	aws, err := b.awsUpload(ctx, b.store, core)
	if err != nil {
		return nil, err
	}
	// Two defaults of rclone do not fit this S3 server. The server does not answer "100 Continue",
	// so rclone waits a second for each part. And the server lists the parts in an extended
	// attribute of ext4, which is too small for parts of 5 MiB. The other tools use 8 MiB.
	_, rclone, err := b.shell(ctx, fmt.Sprintf("/usr/bin/rclone copyto --expect-continue-timeout=0 --s3-chunk-size=8Mi %s \":s3,provider=Other,env_auth=true,region=us-east-1,endpoint='%s':%s/rclone/core\"",
		core, b.store.Endpoint, cluster.Bucket), append(peerEnv(b.store), "RCLONE_CONFIG=/dev/null")...)
	if err := errors.Join(err, b.emptyStore()); err != nil {
		return nil, err
	}
	c, err := b.startControl(ctx)
	defer c.stop()
	if err != nil {
		return nil, err
	}
	ours, peak, err := b.upload(ctx, c, core)
	return values{
		"rss_nodehandler_mib":   peak,
		"upload_time_vs_awscli": ours.Seconds() / aws.Seconds(),
		"upload_time_vs_rclone": ours.Seconds() / rclone.Seconds(),
		"upload_mib_s":          float64(size>>20) / ours.Seconds(),
	}, errors.Join(err, b.emptyStore())
}

// peerEnv returns the environment with which other tools use a store, and no other server.
func peerEnv(store *cluster.Store) []string {
	return append(store.RootEnv(), "AWS_DEFAULT_REGION=us-east-1", "AWS_EC2_METADATA_DISABLED=true")
}

// awsS3 runs "aws s3" for a store, and returns its output and duration.
func (b *bench) awsS3(ctx context.Context, store *cluster.Store, args string) (string, time.Duration, error) {
	return b.shell(ctx, fmt.Sprintf("/usr/bin/aws --endpoint-url=%s s3 %s", store.Endpoint, args), peerEnv(store)...)
}

// awsUpload returns the duration of an upload with the AWS CLI, and then empties the store.
func (b *bench) awsUpload(ctx context.Context, store *cluster.Store, core string) (time.Duration, error) {
	_, took, err := b.awsS3(ctx, store, fmt.Sprintf("cp --only-show-errors %s s3://%s/aws/core", core, cluster.Bucket))
	return took, errors.Join(err, b.emptyStore())
}

// core returns the path of a core with size bytes, which it creates at the first call.
func (b *bench) core(size int64) (string, error) {
	core := filepath.Join(b.dir, fmt.Sprintf("core-bench-1700000000-%d-11", size>>20))
	if _, err := os.Stat(core); err == nil {
		return core, nil
	}
	progress("creating a core of %d MiB", size>>20)
	return core, makeCore(core, size)
}

// upload lets a node handler upload copies of core files, which must have its default names. It
// returns the duration, and the peak memory of the node handler in MiB.
func (b *bench) upload(ctx context.Context, c *control, cores ...string) (took time.Duration, peak float64, err error) {
	watched := filepath.Join(c.Dir, "watched")
	waiting := filepath.Join(c.Dir, "waiting", namespace, pod, container)
	if _, _, err := b.shell(ctx, fmt.Sprintf("mkdir -p %s %s; cp %s %s; kubectl create namespace %s", watched, waiting, strings.Join(cores, " "), waiting, namespace), "KUBECONFIG="+c.Admin); err != nil {
		return 0, 0, err
	}
	n, err := c.system.StartNodeHandler(ctx, watched)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, n.Stop()) }()
	syscall.Sync()
	start := time.Now()
	if err := os.Rename(filepath.Join(c.Dir, "waiting", namespace), filepath.Join(watched, namespace)); err != nil {
		return 0, 0, err
	}
	err = awaitUploads(ctx, n, len(cores))
	took = time.Since(start)
	if err != nil {
		return 0, 0, err
	}
	peak, err = peakMiB(n.PID())
	return took, peak, err
}

// awaitUploads waits until a node handler has uploaded n dumps since its start.
func awaitUploads(ctx context.Context, h *cluster.NodeHandler, n int) error {
	return h.WaitFor(ctx, func(ctx context.Context) error {
		uploaded, err := h.Metric(ctx, `coredump_nodehandler_dumps_total{result="uploaded"}`)
		if err == nil && int(uploaded) < n {
			err = fmt.Errorf("uploaded %g of %d dumps", uploaded, n)
		}
		return err
	})
}
