// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/util/duration"
)

// change writes the rollout with which the crashes of a group began. cause is its change-cause.
func (d describer) change(g *v1alpha1.CrashGroup, cause string) {
	c := crashgroup.ChangeOf(g)
	if c == nil || c.Summary+c.CommitURL+cause == "" {
		return
	}
	d.section("Rollout before the crashes")
	d.field("Version", c.Version+", rolled out "+duration.Words(d.app.Now().Sub(c.Time.Time))+" ago")
	d.field("Previous", c.PreviousVersion)
	if c.Summary != "" {
		fmt.Fprintf(d.w, "  %-13s %s\n", "Changed:", cli.Change(c.Summary))
	}
	d.field("Change cause", cause)
	d.field("Commit", c.CommitURL)
	d.field("Undo", crashgroup.UndoCommand(g, d.app.ClusterFlags()))
}
