// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"context"
	"fmt"
	"slices"
	"time"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/util/words"
)

// ProgramsDelay is the time after the upload of a core for which --wait waits for its programs. It
// is short, because a file that the node has left out looks like one that has not arrived.
const ProgramsDelay = time.Minute

// waitForUploads downloads the missing files that the node can still upload, for the next Collect.
// It waits at most for the given time, and reports whether it has waited.
func (p *ProgramFiles) waitForUploads(ctx context.Context, limit time.Duration) bool {
	pending := slices.DeleteFunc(slices.Clone(p.Missing), func(m missingFile) bool {
		return m.id() == "" || !canArrive(p.whyMissing(m))
	})
	if len(pending) == 0 {
		return false
	}
	limit = min(limit, ProgramsDelay-p.Now().Sub(p.Dump.Status.UploadTime.Time).Abs())
	if limit <= 0 {
		return false
	}
	fmt.Fprintf(p.App.ErrOut, "waiting for %s of the process\n", words.Count(len(pending), "file"))
	limited, cancel := cli.WithTimeout(ctx, limit)
	defer cancel()
	_ = p.App.Poll(limited, p.App.PollInterval, func(context.Context) (bool, error) { // Warn names missing files
		for ; len(pending) > 0; pending = pending[1:] {
			path, err := p.fromCluster(ctx, pending[0].module, &fetch.Meter{})
			if err != nil {
				break
			}
			p.known[pending[0].id()] = path
		}
		return len(pending) == 0, nil
	})
	return true
}
