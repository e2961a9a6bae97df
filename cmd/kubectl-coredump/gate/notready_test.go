// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestReasonOfATimeoutQuotesTheSchedulerButNoLog(t *testing.T) {
	c := clustertest.New(t, func(a *cli.App) *cobra.Command {
		return &cobra.Command{Use: "why", RunE: cluster.Run(a, func(ctx context.Context, s *cluster.Session, args []string) error {
			_, err := fmt.Fprint(a.Out, whyNotReady(ctx, s, args[0]))
			return err
		})}
	})
	c.Replay("unrelated")
	c.Expect(0, []string{"cannot be scheduled", "unbound immediate PersistentVolumeClaims"}, "why", "deployment/archive")
	c.Expect(0, []string{"name not resolved", "kubectl coredump info deployment/edge -n shop"}, "why", "deployment/edge")
	if strings.Contains(c.Out.String(), "serach") {
		t.Errorf("whyNotReady returns %q, want no text of the log", &c.Out)
	}
}
