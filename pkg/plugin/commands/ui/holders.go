// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"context"
	"slices"
	"sync"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/pages"
)

// maxHolders is the number of groups for which the first page reads heap dumps.
const maxHolders = 20

// holders returns pages.Groups.Holders, for the groups that have crashed last.
func (d *data) holders(ctx context.Context, groups []v1alpha1.CrashGroup) map[string]string {
	var java []*v1alpha1.CrashGroup
	for i := range groups {
		if explain.CanNameHolder(&groups[i]) {
			java = append(java, &groups[i])
		}
	}
	slices.SortFunc(java, crashgroup.NewestFirst)
	found := make([]string, min(len(java), maxHolders))
	ctx, cancel := context.WithTimeout(ctx, extraTimeout)
	defer cancel()
	var reads sync.WaitGroup
	for i := range found {
		reads.Go(func() { found[i] = holderOf(ctx, d.In(java[i].Namespace).Quiet(), java[i]) })
	}
	reads.Wait()
	holders := map[string]string{}
	for i, holder := range found {
		holders[pages.GroupPath(java[i].Namespace, java[i].Name)] = holder
	}
	return holders
}

// holderOf returns the holder that the page of a group names, or "". That page reports the errors.
func holderOf(ctx context.Context, s *cluster.Session, g *v1alpha1.CrashGroup) string {
	crashes := s.SomeCrashes(ctx, g, 1)
	if len(crashes) == 0 {
		return ""
	}
	dumps, _ := s.DumpsAround(ctx, &crashes[0])
	if len(dumps) == 0 {
		return ""
	}
	e := explain.OfGroup(g, crashes, s.Now())
	e.Complete(explain.Evidence{Log: new(s.GroupLog(ctx, crashes)), Dumps: dumps, Now: s.Now()})
	return e.Holder
}
