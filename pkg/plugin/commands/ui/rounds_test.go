// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/pkg/plugin/symbolize"
)

func TestFirstPageNeedsFewRequestsInSequence(t *testing.T) {
	page := httptest.NewRecorder()
	var flags symbolize.Flags
	// This is ui without its listener, for which package synctest cannot wait.
	run := func(ctx context.Context, s *cluster.Session, _ []string) error {
		resolver, err := flags.Open(s.App.ErrOut, "")
		if err != nil {
			return err
		}
		defer resolver.Close()
		resolver.Connect(s)
		err = s.RequirePermissions(ctx, s.Namespace, cluster.ListPermission)
		server := pages.NewServer(&data{Session: s, scope: s.Namespace, symbols: resolver}, "127.0.0.1", "", s.Now)
		server.ServeHTTP(page, httptest.NewRequestWithContext(ctx, http.MethodGet, server.URL(""), nil))
		return err
	}
	c := clustertest.New(t, func(a *cli.App) *cobra.Command {
		cmd := &cobra.Command{Use: "ui", RunE: cluster.Run(a, run)}
		flags.Add(cmd.Flags())
		return cmd
	})
	c.DeletedWorkloads(20)
	rounds := c.Rounds(t, "ui")
	if rounds == 0 || rounds > 8 || !strings.Contains(page.Body.String(), "in 20 groups") {
		t.Errorf("the first page needs %d requests in sequence, want 1 to 8, and 20 groups in\n%s", rounds, page.Body)
	}
}
