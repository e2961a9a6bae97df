// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/generated/clientset/versioned"
	"example.io/coredump/test/cluster"
)

// heldMiB is the memory of a process that crashes, and tinyMiB that of one for measuring the start
// of corepipe.
const heldMiB, tinyMiB = 1024, 1

// tinyCrashes measures the time from the start of corepipe to the first byte of the dump, with the
// identification of the process and the decision of the node handler.
var tinyCrashes = benchmark{
	runs: 11,
	results: []result{
		{name: "corepipe_first_byte_ms", Unit: "ms", most: 15},
		{name: "hold_tiny_ms", Unit: "ms"},
	},
	onNode: func(ctx context.Context, n *node) (values, error) {
		const sum = `coredump_nodehandler_first_byte_seconds_sum{mode="pipe"}`
		before, err := n.handler.Metric(ctx, sum)
		if err != nil {
			return nil, err
		}
		d, err := n.crashAndUpload(ctx, tinyMiB, nil)
		if err != nil {
			return nil, err
		}
		after, err := n.handler.Metric(ctx, sum)
		return values{"corepipe_first_byte_ms": (after - before) * 1000, "hold_tiny_ms": d.held.Seconds() * 1000}, err
	},
}

// stacks measures the time from a crash until users can read its stack trace.
var stacks = benchmark{
	results: []result{
		{name: "crash_to_stack_seconds", Unit: "s", most: 2},
		{name: "crash_to_stack_8gib_seconds", Unit: "s", most: 2},
	},
	onNode: func(ctx context.Context, n *node) (values, error) {
		v := values{}
		for i, name := range []string{"crash_to_stack_seconds", "crash_to_stack_8gib_seconds"} {
			_, err := n.crashAndUpload(ctx, heldMiB<<(3*i), func() error {
				start := time.Now()
				err := n.awaitStacks(ctx, i+1)
				v[name] = time.Since(start).Seconds()
				return err
			})
			if err != nil {
				return nil, err
			}
		}
		return v, nil
	},
}

// awaitStacks waits until users can read the stack traces of a number of crashes.
func (n *node) awaitStacks(ctx context.Context, count int) error {
	config, err := n.Config(n.Admin)
	if err != nil {
		return err
	}
	client, err := versioned.NewForConfig(config)
	if err != nil {
		return err
	}
	return cluster.Poll(ctx, func(ctx context.Context) error {
		crashes, err := client.CoredumpV1alpha1().PodCrashes(namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		found := 0
		for _, c := range crashes.Items {
			if c.Status.Summary != nil && len(c.Status.Summary.Frames) > 0 {
				found++
			}
		}
		if found < count {
			return fmt.Errorf("%d of %d crashes have a stack trace", found, count)
		}
		return nil
	})
}

// twoCrashes measures the memory of the node handler while it uploads as many dumps as it has
// workers in the manifests.
var twoCrashes = benchmark{
	results: []result{{name: "rss_nodehandler_two_crashes_mib", Unit: "MiB", most: 256}},
	onNode: func(ctx context.Context, n *node) (values, error) {
		group, crashing := errgroup.WithContext(ctx)
		for range 2 {
			group.Go(func() error {
				_, err := n.crash(crashing, heldMiB, random, nil)
				return err
			})
		}
		if err := group.Wait(); err != nil {
			return nil, err
		}
		if err := n.awaitUploads(ctx, 2); err != nil {
			return nil, err
		}
		peak, err := peakMiB(n.handler.PID())
		return values{"rss_nodehandler_two_crashes_mib": peak}, err
	},
}
