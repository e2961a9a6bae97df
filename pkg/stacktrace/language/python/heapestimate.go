// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

// estimate contains values for the nodes of a graph, by their indexes.
type estimate struct {
	*graph
	// weight is the number of objects for which a node stands. It exceeds 1 only in a sample.
	weight []float32
	// bytes is the memory of these objects, and of all that were found through them.
	bytes []float32
	// largest is the child with the most bytes, or 0.
	largest []int32
	// counted is the sum of the weights of the references to a node.
	counted []float32
}

// estimate concludes the memory of each node from the samples. In doubt, a size is too low, because
// a missing answer is better than a wrong one.
func (g *graph) estimate() *estimate {
	n := len(g.nodes)
	g.work -= n * estimateWork
	e := &estimate{g, make([]float32, n), make([]float32, n), make([]int32, n), make([]float32, n)}
	for range 2 { // the first pass finds the largest slot of each sample
		e.weigh()
		e.sum(e.bytes, func(i int) float32 { return e.weight[i] })
		e.findLargest()
	}
	// What the search has seen is certain, also where it has not dared to multiply.
	seen := e.counted
	e.sum(seen, func(int) float32 { return 1 })
	for i := range n {
		e.bytes[i] = max(e.bytes[i], seen[i])
	}
	e.findLargest()
	return e
}

func (e *estimate) sum(bytes []float32, weight func(int) float32) {
	clear(bytes)
	for i := len(e.nodes) - 1; i > 0; i-- {
		bytes[i] += e.nodes[i].bytes * weight(i)
		bytes[e.nodes[i].parent] += bytes[i]
	}
}

func (e *estimate) findLargest() {
	clear(e.largest)
	for i := 1; i < len(e.nodes); i++ {
		if largest := &e.largest[e.nodes[i].parent]; *largest == 0 || e.bytes[i] > e.bytes[*largest] {
			*largest = int32(i)
		}
	}
}

// weigh sets the weights. It overwrites bytes.
func (e *estimate) weigh() {
	// The largest slot of a sample can be an exception, so it stands only for itself.
	factor := e.bytes
	for _, s := range e.samples {
		factor[s.node] = 1
		if s.taken >= firstSample {
			factor[s.node] = float32(s.slots-1) / float32(s.taken-1)
		}
	}
	inherited := func(i int) float32 {
		n := &e.nodes[i]
		if n.relation == sampled && e.largest[n.parent] != int32(i) {
			return min(e.weight[n.parent]*factor[n.parent], maxLength)
		}
		return e.weight[n.parent]
	}
	e.weight[0] = 1
	for i := 1; i < len(e.nodes); i++ {
		e.weight[i] = inherited(i)
	}
	copy(e.counted, e.weight)
	for _, r := range e.edges {
		e.counted[r.to] += e.weight[r.from]
	}
	for i := 1; i < len(e.nodes); i++ {
		e.weight[i] = e.unshared(int32(i), inherited(i))
	}
}

// unshared lowers the weight of a node if several entries of a collection share its object. The
// sample shows that, or else the reference count does.
func (e *estimate) unshared(i int32, weight float32) float32 {
	n := &e.nodes[i]
	if n.references == 0 || weight <= 1 {
		return weight
	}
	weight = min(weight, e.weight[n.scope])
	references := float32(n.references)
	known := e.counted[i] / e.weight[i] // the references to one such object that the samples explain
	switch {
	case references-known > 0.5 && e.resemblesEntry(i):
		return 0
	case known <= references/2: // a few unknown ones are usual, for example those of C code
		return min(weight, max(e.counted[i]/references, 1))
	}
	return weight
}

// resemblesEntry reports whether a node has the type of a sampled entry above it. Entries often
// refer to each other, as in an LRU cache, and the sample already stands for all of them.
func (e *estimate) resemblesEntry(i int32) bool {
	const maxNesting = 4
	n := &e.nodes[i]
	slot := n.slot
	for range maxNesting {
		if slot != n.parent && e.nodes[slot].class == n.class && e.weight[slot] > e.weight[e.nodes[slot].parent] {
			return true
		}
		slot = e.outerSlot(slot)
	}
	return false
}
