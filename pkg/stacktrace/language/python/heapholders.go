// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"cmp"
	"slices"
)

const (
	// The largest variable must hold mainShare of the memory of the process, and others minorShare.
	mainShare, minorShare = 0.25, 0.1
	// maxShare allows for the error of samples, and for growth during the search. A larger estimate
	// is wrong.
	maxShare = 1.25
	// maxHolders limits the variables of the result, and maxPath the nodes on the way to each.
	maxHolders, maxPath = 3, 64
)

// holder is a node that holds much memory.
type holder struct {
	node  int32
	bytes float32
}

// holders returns the variables that hold much of used bytes, the largest one first, or nil.
func (g *graph) holders(used float32) []holder {
	e := g.estimate()
	var all []holder
	// depths contains the nodes that leave the answer to their children.
	depths := map[int32]int{0: 0}
	for i := int32(1); int(i) < len(g.nodes); i++ {
		if e.bytes[i] < used*minorShare {
			continue
		}
		switch depth, ok := depths[g.nodes[i].parent]; {
		case !ok || e.weight[i] > 1:
		case !g.nodes[i].isValue(), depth < maxPath && e.passesOn(i, used*mainShare):
			depths[i] = depth + 1
		default:
			all = append(all, holder{i, e.bytes[i]})
		}
	}
	slices.SortStableFunc(all, func(a, b holder) int { return cmp.Compare(b.bytes, a.bytes) })
	if len(all) == 0 || all[0].bytes < used*mainShare || all[0].bytes > used*maxShare {
		return nil
	}
	return all[:min(len(all), maxHolders)]
}

// isValue reports whether a node can be the answer. A module or a call only contains variables.
func (n *node) isValue() bool {
	return n.relation != module && n.relation != call && n.relation != sampled
}

// passesOn reports whether the largest child of a node is a more precise answer, with enough bytes.
func (e *estimate) passesOn(i int32, enough float32) bool {
	child := e.largest[i]
	if child == 0 || e.weight[child] > 1 || e.beginsChain(i) {
		return false
	}
	most := e.bytes[child] >= e.bytes[i]*3/4
	if e.bytes[i] < enough {
		return most
	}
	// An entry has no name, so it is only better if it is nearly all of its collection.
	entry := e.nodes[child].relation == item || e.nodes[child].relation == sampled
	if entry && !most {
		return false
	}
	return e.bytes[child] >= enough
}

// beginsChain reports whether a node is the head of a linked list, such as a traceback.
func (e *estimate) beginsChain(head int32) bool {
	const minLinks = 5
	links := 0
	at := head
	for range maxPath {
		if at == 0 || e.bytes[at] < e.bytes[head]/2 {
			break
		}
		if n := &e.nodes[at]; n.isValue() && n.class == e.nodes[head].class {
			links++
		}
		at = e.largest[at]
	}
	return links >= minLinks
}
