// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"fmt"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

// corePolls limits the wait for a core that need not be exact. Most users want only the stacks.
const corePolls = 5

// reportCore prints what became of the core after the stacks have been printed. It waits for an
// exact core until the timeout, and for others some seconds. It cannot fail, because there is a
// snapshot. It returns the latest record.
func (r *request) reportCore(ctx context.Context, c *v1alpha1.PodCrash, timeout time.Duration) *v1alpha1.PodCrash {
	printed := c.Status.Core.State
	c = r.waitForCore(ctx, c, timeout)
	core := c.Status.Core
	out := r.App.ErrOut
	switch {
	case core.State == v1alpha1.CorePending:
		fmt.Fprintf(out, "The core is not uploaded yet. To see whether it is complete and exact, run kubectl coredump info %s %s\n",
			cli.Line(c.Name), r.App.Scope(c.Namespace))
	case core.State == v1alpha1.CoreStored:
		r.WarnAboutCore(&v1alpha1.CoreDumpStatus{Truncated: core.Message != "", TruncatedReason: core.Message, Snapshot: core.Snapshot})
		if r.exact {
			r.reportExact(core)
		}
	case printed != core.State:
		fmt.Fprintln(out, "warning: there is no core"+cli.Enclose(", because ", cli.Line(core.Message), ""))
	}
	// The node can fail after it has stored the record. Only its Event names the cause.
	if message, _ := r.failure(ctx); message != "" {
		fmt.Fprintln(out, "warning: the node did not complete the core: "+cli.Line(strings.TrimPrefix(message, notTaken)))
	}
	return c
}

// waitForCore returns the latest record of the snapshot that it can get.
func (r *request) waitForCore(ctx context.Context, c *v1alpha1.PodCrash, timeout time.Duration) *v1alpha1.PodCrash {
	if c.Status.Core.State != v1alpha1.CorePending {
		return c
	}
	if r.exact {
		fmt.Fprintln(r.App.ErrOut, "waiting for the core; it is also stored if you interrupt this command")
	}
	ctx, cancel := cli.WithTimeout(ctx, timeout)
	defer cancel()
	polls := 0
	_ = r.App.Poll(ctx, min(r.App.PollInterval, pollInterval), func(ctx context.Context) (done bool, err error) {
		if latest, err := r.Crash(ctx, c.Namespace, c.Name); err == nil {
			c = latest
		}
		polls++
		return c.Status.Core.State != v1alpha1.CorePending || !r.exact && polls > corePolls, nil
	})
	return c
}

// reportExact prints the result and the cost of --exact. Only the record proves the result.
func (r *request) reportExact(core v1alpha1.CoreStatus) {
	out := r.App.ErrOut
	if core.Snapshot == nil {
		fmt.Fprintln(out, "warning: the record does not say whether the core is exact")
		return
	}
	if core.Snapshot.Exact && core.Message == "" {
		fmt.Fprintln(out, "The core is exact.")
	}
	if pause := cluster.Milliseconds(core.Snapshot.PauseMilliseconds); pause != "" {
		fmt.Fprintf(out, "The process was stopped for %s.\n", pause)
	}
}
