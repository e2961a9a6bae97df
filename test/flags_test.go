// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build linux

package test

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestFlagsOfAllProgramsAcceptDays(t *testing.T) {
	tested := 0
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() != "duration" {
				return
			}
			tested++
			err := cmd.Flags().Set(f.Name, "1d12h")
			if d, getErr := cmd.Flags().GetDuration(f.Name); err != nil || getErr != nil || d != 36*time.Hour {
				t.Errorf("%s --%s=1d12h: got %s, %v, %v", cmd.CommandPath(), f.Name, d, err, getErr)
			}
			if err := cmd.Flags().Set(f.Name, "soon"); err == nil {
				t.Errorf("%s --%s accepts an invalid duration", cmd.CommandPath(), f.Name)
			}
		})
		for _, sub := range cmd.Commands() {
			check(sub)
		}
	}
	for _, cmd := range commands(t) {
		check(cmd)
	}
	if tested < 10 {
		t.Errorf("found only %d flags for durations", tested)
	}
}

func TestInvalidNumbersAreExplained(t *testing.T) {
	for _, cmd := range commands(t) {
		for _, c := range append(cmd.Commands(), cmd) {
			c.Flags().VisitAll(func(f *pflag.Flag) {
				if f.Value.Type() != "int" {
					return
				}
				if err := c.Flags().Set(f.Name, "few"); err == nil || !strings.HasSuffix(err.Error(), ": must be a whole number") {
					t.Errorf("%s --%s=few: %v", c.CommandPath(), f.Name, err)
				}
			})
		}
	}
}
