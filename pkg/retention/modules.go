// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"
	"time"

	"example.io/coredump/pkg/storage"
)

// moduleShare divides a limit on size into the bytes for favorModules. A program can generate any
// number of libraries, which must not displace all cores.
const moduleShare = 10

// favorModules changes the order of removal, in which the oldest dump is first. A core can need a
// module that was stored storage.ModuleRefresh earlier. So the newest modules that fit into the
// given bytes count as that much younger, but as older than the newest core of their namespace.
// Without such a core, a module keeps its age.
func favorModules(dumps []*Dump, bytes int64) {
	newestCore := map[string]time.Time{}
	for _, d := range dumps {
		if !d.Module && !d.echo && !d.file {
			newestCore[d.Namespace] = d.Created()
		}
	}
	favored := map[*Dump]time.Time{}
	for _, d := range slices.Backward(dumps) {
		core, hasCore := newestCore[d.Namespace]
		if !d.Module || !hasCore || d.Bytes > bytes {
			continue
		}
		bytes -= d.Bytes
		favored[d] = d.Created().Add(storage.ModuleRefresh)
		if !favored[d].Before(core) {
			favored[d] = core.Add(-time.Nanosecond)
		}
	}
	rank := func(d *Dump) time.Time {
		if t, ok := favored[d]; ok {
			return t
		}
		return d.Created()
	}
	for len(dumps) > 0 && dumps[0].echo { // they stay first
		dumps = dumps[1:]
	}
	slices.SortStableFunc(dumps, func(a, b *Dump) int { return rank(a).Compare(rank(b)) })
}
