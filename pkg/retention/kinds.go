// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// echoDelay is the longest time that is expected from the crash of a child to the echo of its
// launcher. It includes the capture of the core.
const echoDelay = 15 * time.Minute

// ReadKinds marks two kinds of dumps that only their records show, and reports whether it found
// any. The next plan for the inventory treats them differently:
//
//   - It removes the dumps of launchers that only repeated the signal of their child first.
//   - It counts collected files separately for Limits.MaxPerContainer and Limits.KeepLast.
//
// It reads only the records of containers in which p removes a dump because of such a count, or
// keeps one that followed a removed one closely. inv must be the result of Scan.
func (p *Plan) ReadKinds(ctx context.Context, b storage.Bucket, inv *Inventory) (found bool, err error) {
	removed := map[*Dump]bool{}
	aboveLimit := map[string]bool{}
	for _, a := range p.Actions {
		removed[a.Dump] = true
		beyondLast := a.Rule == RuleMaxAge && p.Policy.limits(a.Dump.Key).KeepLast > 0
		if a.Rule == RuleMaxPerContainer || beyondLast {
			aboveLimit[a.Dump.Dir] = true
		}
	}
	for dumps := range groups(inv.Dumps, func(a, b *Dump) bool { return a.Dir == b.Dir }) {
		k, isDump := storage.ParseKey(dumps[0].Record())
		matters := aboveLimit[dumps[0].Dir] || separates(dumps, removed)
		if !isDump || !matters {
			continue
		}
		byRecord := map[string]*Dump{}
		for _, d := range dumps {
			byRecord[d.Record()] = d
		}
		k.ID = ""
		for l, err := range storage.NewDumps(b).List(ctx, storage.ScopeOf(k), "") {
			if err != nil {
				return false, err
			}
			d := byRecord[l.Object.Key]
			if l.Record == nil || d == nil {
				continue
			}
			d.echo = l.Record.Spec.Process.Echo
			d.file = l.Record.Spec.DumpKind() == v1alpha1.KindFile
			found = found || d.echo || d.file
		}
	}
	return found, nil
}

// separates reports whether only one of two dumps is removed that may be those of a child and its
// launcher. The dumps must be sorted by the time of the crash.
func separates(dumps []*Dump, removed map[*Dump]bool) bool {
	for i, d := range dumps[1:] {
		if before := dumps[i]; before.Complete() && d.Complete() && removed[before] != removed[d] && d.Crashed.Sub(before.Crashed) < echoDelay {
			return true
		}
	}
	return false
}
