// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// maxRound limits the faults of a round. Its crashes must fit into the spool and the store, and the
// repeats of a pod into v1alpha1.MaxRepeatTimes.
const maxRound = 3 * time.Minute

// baseline is the usage of the servers before the first round.
type baseline struct{ handler, server usage }

// run runs the rounds in two parts. The servers are killed only in the second one.
func (s *soak) run(ctx context.Context) error {
	previous, start, err := s.warmUp(ctx)
	if err != nil {
		return fmt.Errorf("before the faults: %w", err)
	}
	began := time.Now()
	ends := []time.Time{began.Add(*duration / 4), began.Add(*duration)} // of the remaining parts
	for n := 1; len(ends) > 0; n++ {
		r, err := s.newRound(ctx, fmt.Sprint("soak-", n))
		if err != nil {
			return err
		}
		activities := []activity{s.disturbStore, s.disturbSpace, s.killGC, r.keepDownloading}
		if len(ends) == 1 {
			activities = append(activities, s.killHandlers, s.killAPIServers)
		}
		left := time.Until(ends[0])
		buffers := uploadBuffers
		if left <= maxRound { // the last round of its part
			ends = ends[1:]
			if *duration >= longRun {
				buffers = 0
			}
		}
		err = r.storm(ctx, func(ctx context.Context) error {
			if sleep(ctx, min(left, maxRound)) && len(ends) == 0 {
				return await(ctx, func(context.Context) error { return s.faults.checkEnough(*duration) })
			}
			return nil
		}, activities...)
		if err == nil {
			err = r.finish(ctx, previous, start, buffers)
		}
		if err != nil {
			return fmt.Errorf("namespace %s: %w", r.namespace, err)
		}
		r.report(time.Since(began))
		previous = r
	}
	return nil
}

// warmUp lets the servers handle a crash, and returns its round and their usage.
func (s *soak) warmUp(ctx context.Context) (r *round, start baseline, err error) {
	if r, err = s.newRound(ctx, "soak-0"); err != nil {
		return nil, start, err
	}
	if err := errors.Join(expire(r.namespace), r.settle(ctx)); err != nil {
		return nil, start, err
	}
	start, err = s.measure()
	fmt.Printf("start: %s\n", start)
	return r, start, err
}

// finish checks a round after its faults, and removes the previous one. The servers may still have
// buffers, in MiB.
func (r *round) finish(ctx context.Context, previous *round, start baseline, buffers int) error {
	if err := r.settle(ctx); err != nil {
		return err
	}
	if err := await(ctx, previous.checkExpired); err != nil {
		return err
	}
	if err := r.restartStore(ctx, nil); err != nil { // closes idle connections
		return err
	}
	err := await(ctx, func(context.Context) error {
		caches := cachesAfter(r.crashes.Load())
		return errors.Join(start.handler.checkBack(r.handler, buffers), start.server.checkBack(r.server, buffers+caches))
	})
	if err != nil {
		return err
	}
	return errors.Join(previous.remove(ctx), expire(r.namespace), r.clearLogs())
}

// clearLogs removes the logs of killed programs, and empties the others.
func (s *soak) clearLogs() error {
	logs, err := filepath.Glob(dir + "/*-[0-9]*.log")
	for _, log := range logs {
		if log != s.handler.Log && log != s.server.Log {
			err = errors.Join(err, os.Remove(log))
		}
	}
	logs, _ = filepath.Glob(dir + "/*.log")
	for _, log := range logs {
		err = errors.Join(err, os.Truncate(log, 0))
	}
	return err
}

func (s *soak) measure() (baseline, error) {
	handler, err := usageOf(s.handler)
	if err != nil {
		return baseline{}, err
	}
	server, err := usageOf(s.server)
	return baseline{handler, server}, err
}

func (b baseline) String() string {
	return fmt.Sprintf("nodehandler %s; apiserver %s", b.handler, b.server)
}

// report prints a line about a round that has passed.
func (r *round) report(elapsed time.Duration) {
	fates := map[fate]int{}
	lackedSpace := 0
	for _, c := range r.ledger() {
		fates[c.fate]++
		if c.lackedSpace {
			lackedSpace++
		}
	}
	now, _ := r.measure() // finish has checked it
	kills, _ := r.faults.sum(victims...)
	fmt.Printf("%s %s: %d crashes (corepipe killed before the entry %d, after it %d; %d without space), %d cores compared; %s; %d kills so far\n",
		elapsed.Round(time.Second), r.namespace, len(r.ledger()), fates[killedEarly], fates[killedLate], lackedSpace, len(r.downloaded), now, kills)
}
