// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"hash/maphash"
	"strings"

	"example.io/coredump/pkg/storage"
)

// workloadShare is the divisor of a size limit. A workload keeps its repeats within that share.
const workloadShare = 3

// workload identifies the dumps of one container in all pods of a controller. Collected files count
// separately, as they do in a pod.
type workload struct {
	namespace, pods, container string
	file                       bool
}

// workloadOf returns the workload of a dump by its key, so that no record must be read. d must not
// be a module.
func workloadOf(d *Dump) workload {
	pod, container, _ := strings.Cut(d.Dir[len(d.Namespace)+1:], "/")
	return workload{d.Namespace, storage.PodStem(pod), container, d.file}
}

// removeSurplus is like remove, but passes only the surplus of the workloads to selected. The dumps
// must be sorted oldest first. A dump is surplus in two cases:
//
//   - It is neither the first dump of its workload, nor among the newest Limits.MaxPerContainer. An
//     echo is never the first.
//   - It is a repeat, and the newer dumps of its workload take more than share bytes.
//
// If the second case can apply to a workload's newest dumps, it adds them to Plan.needGroups.
func (p *planner) removeSurplus(rule Rule, dumps []*Dump, share int64, selected func(*Dump) bool) (kept []*Dump) {
	// Hashes save memory, because each of a million dumps can have its own workload.
	seed := maphash.MakeSeed()
	hash := func(d *Dump) uint64 { return maphash.Comparable(seed, workloadOf(d)) }
	// progress counts the dumps of a workload that are newer than the current one.
	type progress struct {
		bytes                   int64
		dumps                   int32
		passedFirst, needGroups bool
	}
	workloads := map[uint64]progress{}
	repeats := repeats{}
	for _, d := range dumps {
		if !d.Module {
			w := hash(d)
			all := workloads[w]
			workloads[w] = progress{bytes: all.bytes + d.Bytes, dumps: all.dumps + 1}
			repeats.add(w, d)
		}
	}
	before := len(p.plan.Actions)
	kept = p.remove(rule, dumps, func(d *Dump) bool {
		newest := p.limits(d.Key).MaxPerContainer
		if d.Module || newest == 0 {
			return false
		}
		w := hash(d)
		newer := workloads[w]
		newer.bytes -= d.Bytes
		newer.dumps--
		isFirst := !newer.passedFirst && !d.echo
		tooMany, tooLarge := int(newer.dumps) >= newest, newer.bytes > share
		newer.passedFirst = newer.passedFirst || isFirst
		newer.needGroups = newer.needGroups || tooLarge && !tooMany
		workloads[w] = newer
		if newer.needGroups {
			p.plan.needGroups[d.Dir] = true
		}
		return !isFirst && (tooMany || tooLarge && repeats.contains(w, d)) && selected(d)
	})
	for i := before; i < len(p.plan.Actions); i++ {
		p.plan.Actions[i].surplus = true
	}
	return kept
}
