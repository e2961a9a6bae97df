// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// benchmark measures one or more results together.
type benchmark struct {
	// name is optional. It selects only this benchmark, even if other results begin with it.
	name    string
	results []result
	// runs is the number of measurements. 0 means one.
	runs int
	// onRequest is set for slow benchmarks. They run only if the requested name starts with it.
	onRequest string
	measure   func(context.Context, *bench) (values, error)
	// onNode replaces measure for benchmarks that crash processes. Their runs share a node.
	onNode func(context.Context, *node) (values, error)
}

// errSkipped is wrapped by benchmarks that this machine cannot run. They have no results.
var errSkipped = errors.New("skipped")

// values contains a measurement for the name of each result.
type values map[string]float64

var benchmarks = append([]benchmark{
	uploads, heapDumps, downloads, network, sparseGzip, ordinaryGzip, remoteCores, plantedBugs, watches,
	holds, debugHolds("pipe"), debugHolds("socket"), untouchedHolds,
	directHolds, directMemory, fastDisk, slowDisk, reserved, tinyCrashes, stacks, cpuTime, twoCrashes,
	ordinaryNode, ordinaryJava, ordinaryPool,
	snapshots, largeSnapshots, idleExits, demo, pythonHeaps, holders, largeHolders, overviews,
	idleVolumes, completedPods, distantDebuggers,
	listBenchmark(1_000, "1k", false), listBenchmark(10_000, "10k", false), listBenchmark(100_000, "100k", true),
	groupBenchmark(spreadCrashes(5_000), "5k", false), groupBenchmark(spreadCrashes(100_000), "100k", false),
	groupBenchmark(spreadCrashes(1_000_000), "1m", true), groupBenchmark(crashLoop, "loop", false),
}, clusterBenchmarks()...)

// usual selects all benchmarks that need no request.
const usual = "usual"

// isSelected reports whether a name selects a result of c. That is the name of c, the beginning of
// the name of the result, or usual.
func (c benchmark) isSelected(r result, name string) bool {
	switch {
	case name == usual:
		return c.onRequest == ""
	case slices.ContainsFunc(benchmarks, func(b benchmark) bool { return b.name == name }):
		return c.name == name
	}
	return strings.HasPrefix(r.name, name) && strings.HasPrefix(name, c.onRequest)
}

// choose returns the benchmarks that a comma-separated list of names selects, with only the
// selected results. An empty name means usual.
func choose(list string) (chosen []benchmark, err error) {
	var known []string
	selected := map[string]bool{}
	for _, b := range benchmarks {
		for _, r := range b.results {
			known = append(known, r.name)
		}
	}
	for name := range strings.SplitSeq(list, ",") {
		found := false
		for _, b := range benchmarks {
			for _, r := range b.results {
				if b.isSelected(r, cmp.Or(name, usual)) {
					selected[r.name] = true
					found = true
				}
			}
		}
		if !found {
			return nil, fmt.Errorf("BENCH=%s: must be %s, or the beginning of one of these:\n%s", name, usual, strings.Join(known, "\n"))
		}
	}
	for _, b := range benchmarks {
		b.results = slices.DeleteFunc(slices.Clone(b.results), func(r result) bool { return !selected[r.name] })
		if len(b.results) > 0 {
			chosen = append(chosen, b)
		}
	}
	for _, b := range chosen {
		if b.onNode != nil && os.Geteuid() != 0 {
			return nil, fmt.Errorf("%s needs root, because it sets core_pattern; BENCH selects other benchmarks", b.results[0].name)
		}
	}
	return chosen, nil
}

// measure runs the benchmarks. It omits the results of those that fail, and returns an error for
// them and for broken limits.
func measure(ctx context.Context, b *bench, chosen []benchmark) (all []result, err error) {
	for _, c := range chosen {
		start := time.Now()
		measured, failed := c.run(ctx, b)
		progress("%s took %s", c.results[0].name, time.Since(start).Round(time.Second))
		if errors.Is(failed, errSkipped) {
			progress("%s: %v", c.results[0].name, failed)
			continue
		}
		if failed != nil {
			failed = fmt.Errorf("%s: %w", c.results[0].name, failed)
			fmt.Fprintln(os.Stderr, failed)
			err = errors.Join(err, failed)
			continue
		}
		for _, r := range c.results {
			r.summarize(measured[r.name])
			progress("%s is %.4g %s (%.4g to %.4g)", r.name, r.Value, r.Unit, r.Min, r.Max)
			all = append(all, r)
			err = errors.Join(err, r.check())
		}
	}
	return all, err
}

// run returns the measurements of all runs, by the names of the results.
func (c benchmark) run(ctx context.Context, b *bench) (map[string][]float64, error) {
	measured := map[string][]float64{}
	repeat := func(measure func() (values, error)) error {
		for range max(1, c.runs) {
			v, err := measure()
			if err != nil {
				return err
			}
			for name, value := range v {
				measured[name] = append(measured[name], value)
			}
		}
		return nil
	}
	if c.onNode == nil {
		return measured, repeat(func() (values, error) { return c.measure(ctx, b) })
	}
	return measured, b.withNode(ctx, func(ctx context.Context, n *node) error {
		return repeat(func() (values, error) { return c.onNode(ctx, n) })
	})
}
