// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

// confirmation contains the flags of a command that asks first. At most one is set.
type confirmation struct {
	dryRun, yes bool
	code        string
}

// addFlags adds --dry-run and --yes, and checks the flags before the command runs.
func (c *confirmation) addFlags(a *cli.App, cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, "only show what would change")
	cmd.Flags().BoolVarP(&c.yes, "yes", "y", false, "skip the dry run and the question")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		hasCode := cmd.Flags().Changed("confirm")
		flags := "--dry-run or --yes"
		if cmd.Flags().Lookup("confirm") != nil {
			flags = "--dry-run, --confirm or --yes"
		}
		switch {
		case c.dryRun && c.yes, hasCode && (c.dryRun || c.yes):
			return cli.Usagef("specify only one of %s", flags)
		case hasCode:
			return confirmCode.check("--confirm", c.code)
		case c.asks() && !a.Interactive:
			return cli.Usagef("without a terminal, specify %s", flags)
		}
		return nil
	}
}

// addFlagsWithCode is like addFlags, and also adds --confirm.
func (c *confirmation) addFlagsWithCode(a *cli.App, cmd *cobra.Command) {
	c.addFlags(a, cmd)
	cmd.Flags().StringVar(&c.code, "confirm", "", "skip the dry run and the question, and confirm the `CODE` of an earlier dry run")
	cli.CompleteFlag(cmd, "confirm", nil)
}

func (c *confirmation) asks() bool { return !c.dryRun && !c.yes && c.code == "" }

// run runs an operation as the flags say. Without them, it shows a dry run and asks first.
func (c *confirmation) run(ctx context.Context, s *cluster.Session, op operation) error {
	r, err := newRunner(ctx, s)
	if err != nil {
		return err
	}
	op.dryRun, op.code = c.dryRun, c.code
	if !c.asks() {
		return r.runAndReport(ctx, op)
	}
	op.dryRun = true
	preview, err := r.run(ctx, op)
	switch {
	case err != nil:
		return err
	case !preview.hasResult && preview.end.ExitCode == 0:
		return cli.Errorf(cli.ExitIncomplete, "the dry run has no result, so nothing was changed")
	case !preview.Proceed || preview.logErr != nil || preview.end.ExitCode > gcIncomplete:
		return preview.report(s.App)
	case preview.Confirm != "" && !confirmCode.valid(preview.Confirm):
		return fmt.Errorf("the dry run has returned the invalid code %q", preview.Confirm)
	}
	if err := ask(ctx, s.App, preview.unprinted); err != nil {
		return err
	}
	op.dryRun, op.code = false, preview.Confirm
	return r.runAndReport(ctx, op)
}

// ask prints a message with the question, and returns an error unless the user agrees.
func ask(ctx context.Context, a *cli.App, message string) error {
	yes, err := a.Ask(ctx, cli.Enclose("", message, " ")+"Continue?")
	if err == nil && !yes {
		return errors.New("canceled; nothing was changed")
	}
	return err
}
