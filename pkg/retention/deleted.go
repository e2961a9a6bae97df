// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"
	"time"
)

// removeDeleted is like remove, but passes only dumps of deleted namespaces to selected, the oldest
// deletion first. It leaves them a usage of share bytes, because a namespace may have been deleted
// by mistake, or wait for its restore. The dumps must be in the order of favorModules.
func (p *planner) removeDeleted(dumps []*Dump, share int64, selected func(*Dump) bool) (kept []*Dump) {
	type deletion struct {
		*Dump
		since time.Time
	}
	var all []deletion
	for _, d := range dumps {
		if since, deleted := p.deletedSince(d.Namespace, d.Origin); deleted {
			all = append(all, deletion{d, since})
		}
	}
	slices.SortStableFunc(all, func(a, b deletion) int { return a.since.Compare(b.since) })
	var used usage
	excess := 0
	for _, d := range slices.Backward(all) {
		if used = used.with(d.Dump); used.exceeds(share) {
			excess++
		}
	}
	removed := map[*Dump]bool{}
	for _, d := range all[:excess] {
		removed[d.Dump] = selected(d.Dump)
	}
	return p.remove(RuleMaxBytes, dumps, func(d *Dump) bool { return removed[d] })
}

// deletedSince reports whether RuleGoneNamespace will remove the data of a namespace, in this
// cluster or in another running one. since is the start of its grace period, or zero if this
// cluster could not save that.
func (p *planner) deletedSince(namespace string, from *Origin) (since time.Time, deleted bool) {
	c := p.cluster
	if c == nil || from == nil || p.grace(namespace, c) == 0 {
		return time.Time{}, false
	}
	key := NamespaceID{namespace, from.NamespaceUID}.String()
	if c.owns(from) {
		return c.Missing[key], c.gone(namespace, from)
	}
	// The state of another cluster can be older than a restore. Nor does it show whether the name
	// exists there again, in which case only MaxAge ends the grace period.
	since = c.missingElsewhere[key]
	isKnown := !since.IsZero() && from.NamespaceUID != "" && !c.sees(namespace, from)
	wasRestored := len(c.grants.Of(namespace, from.NamespaceUID)) > 0
	return since, isKnown && !wasRestored && p.Of(namespace).MaxAge > 0
}
