// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"

	"golang.org/x/sys/unix"
)

const (
	spoolSize = 1536 << 20
	// filler is a quarantined entry, which counts for the size of the spool.
	filler = spoolDir + "/aside/filler"
	// directPod crashes only after the faults, so none of its direct uploads has failed.
	directPod = "direct"
)

// disturbSpace leaves the spool no space, or only some MiB, for a third of the time.
func (s *soak) disturbSpace(_, storm context.Context, random *rand.Rand) error {
	for sleep(storm, around(random, 2**pause)) {
		s.spaceChanges.Add(1)
		err := withSpace(random.Int64N(2)*(5<<20), func() error {
			sleep(storm, around(random, *pause))
			return nil
		})
		s.spaceChanges.Add(1)
		if err != nil {
			return err
		}
		s.faults.add(noSpace)
	}
	return nil
}

// withSpace calls f while the spool has at most free bytes.
func withSpace(free int64, f func() error) (err error) {
	if err := os.Mkdir(filler, 0o700); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(filler)) }()
	core, err := os.Create(filler + "/core")
	if err != nil {
		return err
	}
	defer core.Close()
	if err := unix.Fallocate(int(core.Fd()), 0, 0, spoolSize-free); err != nil {
		return fmt.Errorf("fill the spool: %w", err)
	}
	return f()
}
