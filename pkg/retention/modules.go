// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"
	"sort"

	"example.io/coredump/pkg/storage"
)

// moduleShare divides a limit on size into the bytes for favorModules. A program can generate any
// number of libraries, which must not displace all cores.
const moduleShare = 10

// favorModules returns the order of removal for dumps sorted oldest first. A core can need a
// module that was stored storage.ModuleRefresh earlier. So the newest modules that fit into the
// given bytes count as that much younger, but still precede the newest core of their namespace.
// Without such a core, a module keeps its age. The result reuses the memory of dumps.
func favorModules(dumps []*Dump, bytes int64) []*Dump {
	newestCore := map[string]int{}
	for i, d := range dumps {
		if !d.Module && !d.echo && !d.file {
			newestCore[d.Namespace] = i
		}
	}
	// Positions, unlike times, also distinguish the cores of one second.
	favored := map[int][]*Dump{} // by the position that they precede, the newest first
	others := slices.Clone(dumps)
	for i, d := range slices.Backward(dumps) {
		core, hasCore := newestCore[d.Namespace]
		if !d.Module || !hasCore || d.Bytes > bytes {
			continue
		}
		bytes -= d.Bytes
		younger := d.created().Add(storage.ModuleRefresh)
		next := sort.Search(core, func(j int) bool { return !dumps[j].echo && !dumps[j].created().Before(younger) })
		favored[next] = append(favored[next], d)
		others[i] = nil
	}
	dumps = dumps[:0]
	for i, d := range others {
		slices.Reverse(favored[i])
		dumps = append(dumps, favored[i]...)
		if d != nil {
			dumps = append(dumps, d)
		}
	}
	return dumps
}
