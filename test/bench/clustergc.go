// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"example.io/coredump/test/scale"
)

// recoveryRuns is the number of runs in which gc must thin out the bucket of release 5eb836a2.
const recoveryRuns = 48

// gcSpeed is the factor by which runs of gc above the supported size are shortened. gc divides its
// timeout among the namespaces, so without a delay it would achieve more in a run than in reality.
const gcSpeed = 10

// recovery runs gc until no namespace has many records. The runs follow each other at once.
func (m *model) recovery(ctx context.Context) error {
	// gc keeps the records of three hours. One more hour allows for the time of the runs.
	const perPod = int(4 * time.Hour / scale.BackOff)
	large := func(n scale.Namespace) bool { return m.bucket.Records(n.Name) > perPod*n.Workloads*n.Replicas }
	runs := 0
	for ; runs <= recoveryRuns && slices.ContainsFunc(m.size.Namespaces, large) && ctx.Err() == nil; runs++ {
		m.runGC(ctx, gcSpeed)
	}
	m.report("_runs", float64(runs))
	return m.countAgain(ctx, "")
}

// gcAndCost measures a run of gc with the full delay, and the cost of a month.
func (m *model) gcAndCost(ctx context.Context, nodes int) {
	writes := m.bucket.MonthOfNodes(ctx)
	took, requests := m.runGC(ctx, 1)
	m.report("_gc_s", took.Seconds())
	m.report("_dollars_per_month", writes+requests.MonthOfGC())
	m.report("_checks_dollars_per_month", scale.MonthOfChecks(nodes))
}

// runGC stops the API server, runs gc, and checks that it has removed the old dumps. It divides the
// delay of the store and the timeout of gc by speed. Only a shortened run may be incomplete.
func (m *model) runGC(ctx context.Context, speed time.Duration) (time.Duration, scale.Requests) {
	m.killServer()
	m.s3.SetDelay(storeDelay / speed)
	m.s3.Take()
	start := time.Now()
	out, err := m.system.GC(ctx, fmt.Sprint("--timeout=", m.gcTimeout/speed))
	took := time.Since(start)
	requests, _ := m.s3.Take()
	progress("%7.2fs gc %+v; %d records are left, %d of them in %s", took.Seconds(), requests, m.bucket.Records(""),
		m.bucket.Records(scale.Big), scale.Big)
	if exit := (*exec.ExitError)(nil); speed > 1 && errors.As(err, &exit) && exit.ExitCode() == 1 {
		progress("gc is incomplete: %s", tail(out))
	} else if err != nil {
		m.check("gc", fmt.Errorf("%w: %s", err, tail(out)))
	}
	m.check("dumps after gc", m.bucket.CheckDumps(ctx))
	if speed == 1 { // a shortened run can end between a record and its log
		m.check("logs after gc", m.bucket.CheckLogs())
	}
	m.report("_rss_gc_mib", float64(m.gc.peak.Load()))
	return took, requests
}

// countAgain checks the groups after gc.
func (m *model) countAgain(ctx context.Context, namespace string) error {
	if err := m.restart(ctx); err != nil {
		return err
	}
	_, err := m.groups(ctx, scale.Namespace{Name: namespace})
	m.check("groups after gc", err)
	return nil
}

// tail returns the end of the output of a program.
func tail(out string) string { return strings.TrimSpace(out[max(0, len(out)-700):]) }
