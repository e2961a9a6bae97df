// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
)

// versionChange shows the rollout with which the crashes of a group began. back can be nil.
func versionChange(g *v1alpha1.CrashGroup, back *Rollback) node {
	c := crashgroup.ChangeOf(g)
	if c == nil {
		return lead(crashgroup.AdviceOf(g))
	}
	var parts []node
	if c.Summary != "" {
		parts = append(parts, class("p", "lead", textf("Changed in %s: %s", c.Version, c.Summary)))
	}
	if strings.HasPrefix(c.CommitURL, "https://") {
		link := el("a", attributes{"href", c.CommitURL, "rel", "noreferrer"}, text(c.CommitURL))
		parts = append(parts, el("p", nil, text("Commit: "), link))
	}
	if back != nil && back.Cause != "" {
		parts = append(parts, el("p", nil, text("Change cause: "+back.Cause)))
	}
	if back != nil && back.Command != "" {
		advice := text("To return to version " + c.PreviousVersion + ":")
		parts = append(parts, class("div", "rollback", advice, command(back.Command, "", "")))
	}
	return all(append(parts, lead(crashgroup.AdviceOf(g)))...)
}
