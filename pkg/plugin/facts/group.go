// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package facts

import (
	"cmp"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/explain"
)

// Group is a line of list --group, or the text of info about a group.
type Group struct {
	*v1alpha1.CrashGroup
	Facts groupFacts `json:"facts"`
}

type groupFacts struct {
	explained
	Error     string `json:"error,omitempty"`
	CrashedIn string `json:"crashedIn,omitempty"`
	// State and History are the columns of list.
	State   string `json:"state"`
	History string `json:"history,omitempty"`
	// Beginning and Now are the lines History and Now of info.
	Beginning string `json:"beginning,omitempty"`
	Now       string `json:"now,omitempty"`
}

// OfGroup returns the facts of a crash group at a time.
func OfGroup(g *v1alpha1.CrashGroup, now time.Time) Group {
	g.SetGroupVersionKind(v1alpha1.SchemeGroupVersion.WithKind("CrashGroup"))
	a := crashgroup.Assess(g, now)
	f := groupFacts{
		Title: explain.GroupTitle(g), Error: cmp.Or(g.Status.Reason, g.Spec.SignalName),
		CrashedIn: crash.GroupCrashedIn(g), State: a.Activity(), History: a.Label,
	}
	f.Beginning, f.Now = crashgroup.Describe(g, now)
	return Group{g, f}
}
