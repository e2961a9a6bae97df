// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
)

// waitForCores waits until the selected cores are uploaded, and returns an error if one of them
// turns out to be missing. A timeout of 0 means no limit. With a server without podcrashes, it
// returns at once, because the server does not know of uploads.
func waitForCores(ctx context.Context, s *cluster.Session, t cluster.Target, timeout time.Duration) error {
	t.WithCore = true
	crashes, err := s.FindCrashes(ctx, t)
	if cluster.LacksResource(err) { // also if there is no such crash, which findDumps reports
		return nil
	}
	if err != nil {
		return err
	}
	ctx, cancel := cli.WithTimeout(ctx, timeout)
	defer cancel()
	for i := range crashes {
		if err := waitForCore(ctx, s, &crashes[i]); err != nil {
			return err
		}
	}
	return nil
}

func waitForCore(ctx context.Context, s *cluster.Session, c *v1alpha1.PodCrash) error {
	if explain.IsOverdue(c, s.Now()) {
		fmt.Fprintln(s.App.ErrOut, "warning: "+s.NotUploaded(c))
	}
	if c.Status.Core.State == v1alpha1.CorePending {
		fmt.Fprintf(s.App.ErrOut, "waiting for the %s of %s%s\n",
			c.Spec.DumpKind(), c.Name, cli.Enclose(" (", cluster.CoreSize(c.Status.Core), ")"))
	}
	err := s.App.Poll(ctx, s.App.PollInterval, func(ctx context.Context) (uploaded bool, err error) {
		if c.Status.Core.State == v1alpha1.CorePending {
			latest, err := s.Dumps.CoredumpV1alpha1().PodCrashes(s.Namespace).Get(ctx, c.Name, metav1.GetOptions{})
			if err != nil {
				return false, err
			}
			c = latest
		}
		return c.Status.Core.State != v1alpha1.CorePending, nil
	})
	switch {
	case errors.Is(err, cli.ErrTimeout):
		return cli.NotFoundf("%s", s.NotUploaded(c))
	case err == nil && c.Status.Core.State == v1alpha1.CoreMissing:
		return s.NoCoreError(ctx, c)
	}
	return err
}
