// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// NoArguments returns an error for an unknown command, with similar commands as suggestions.
func NoArguments(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	cmd.SuggestionsMinimumDistance = 2
	if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 {
		return fmt.Errorf("unknown command %q. Did you mean %s?", args[0], strings.Join(similar, " or "))
	}
	return fmt.Errorf("unknown command %q", args[0])
}

// OptionalArgument allows one name.
func OptionalArgument(_ *cobra.Command, args []string) error {
	if len(args) > 1 {
		return fmt.Errorf("%d arguments: specify one pod, crash, crash group or workload", len(args))
	}
	return nil
}

// OneArgument requires one name, or the flag --selector.
func OneArgument(cmd *cobra.Command, args []string) error {
	if selector, _ := cmd.Flags().GetString("selector"); len(args) == 0 && strings.TrimSpace(selector) == "" {
		return Usagef("specify a pod, a crash, a crash group, a workload or --selector; `kubectl coredump list` shows the crashes")
	}
	return OptionalArgument(cmd, args)
}

// SortedKeys returns the keys of m, for example the values that a flag accepts.
func SortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// CompleteFlag completes the values of a flag.
func CompleteFlag(cmd *cobra.Command, flag string, values []string) {
	_ = cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

// LimitFlag completes the values of a flag, and rejects others before the command runs.
func LimitFlag(cmd *cobra.Command, flag string, values []string) {
	CompleteFlag(cmd, flag, values)
	next := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := CheckFlag(cmd, flag, values); err != nil || next == nil {
			return err
		}
		return next(cmd, args)
	}
}

// CheckFlag returns an error unless a flag has one of the values, or its default.
func CheckFlag(cmd *cobra.Command, flag string, values []string) error {
	f := cmd.Flags().Lookup(flag)
	got := f.Value.String()
	if got == f.DefValue || slices.Contains(values, got) {
		return nil
	}
	allowed := strings.Join(values, " or ")
	if len(values) > 2 {
		allowed = "one of " + strings.Join(values, ", ")
	}
	return Usagef("--%s must be %s, not %q", flag, allowed, got)
}
