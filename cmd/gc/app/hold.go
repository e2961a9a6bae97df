// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
)

// holding is the operation --hold. It does not read --config, so that an error there cannot delay a
// hold.
type holding struct {
	adminOperation
	names []string
}

func newHolding(a *App, opts *options, p *problems) operation {
	return &holding{App: a, options: opts, names: p.names("hold", opts.hold)}
}

func (h *holding) perform(ctx context.Context, bucket storage.Bucket) error {
	holds, err := retention.ReadHolds(ctx, bucket)
	if err != nil {
		return err
	}
	cluster, clusterErr := h.describeCluster(ctx, h.options)
	var held, planned []string
	for _, name := range h.names {
		switch isNew, err := holds.Place(ctx, bucket, name, cluster, h.dryRun); {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, retention.ErrUnknownName) && clusterErr != nil:
			h.reportProblem("%s is not held, because it has no data, and gc does not know whether the namespace exists: %v.", name, clusterErr)
		case errors.Is(err, retention.ErrUnknownName):
			h.reportProblem("%s is not held, because %v. Correct the name.", name, err)
		case err != nil:
			h.reportProblem("%s is not held. Set hold: true for it in gc's policy file, which needs no write. The error is: %v.", name, err)
		case isNew && h.dryRun:
			planned = append(planned, name)
		default:
			held = append(held, name)
		}
	}
	switch {
	case len(held) == 1:
		h.addMessage("%s is held.", held[0])
	case len(held) > 1:
		h.addMessage("%s are held.", enumerate(held))
	}
	if len(held) > 0 && clusterErr != nil && !errors.Is(clusterErr, rest.ErrNotInCluster) {
		h.reportProblem("gc does not know its cluster, so any cluster with this store can release these names. Repeat the command. "+
			"The error is: %v.", clusterErr)
	}
	if len(planned) > 0 {
		h.addChange("Would hold %s.", enumerate(planned))
	}
	if !h.dryRun {
		h.result.SetHolds(holds.Names())
	}
	return nil
}

// holdAdvice explains an error of retention.Holds.Check.
func holdAdvice(name string, err error) error {
	if errors.Is(err, retention.ErrConfiguredHold) {
		return fmt.Errorf("the namespace %s %w; first remove hold: true there, and run %s", name, err, label("release"))
	}
	return fmt.Errorf("the namespace %s %w; first end it with %s", name, err, label("release"))
}
