// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import "slices"

// maxStackRoots limits the threads and variables in the table of roots. Virtual threads can have
// millions of them, so each pass reads the others from the file.
const maxStackRoots = 50_000

// method is the method of a frame. name is the ID of a string.
type method struct {
	class *class
	name  uint64
}

// stacks contains the stacks of the threads, and the tables that they refer to.
type stacks struct {
	classes map[int64]*class // by serial number
	// frames are those of the next stack. The JVM writes them directly before it.
	frames map[uint64]method
	// distinct contains the stacks, each with the innermost frame first. Threads that wait in the
	// same place share one. The first stack is empty, for unknown threads.
	distinct [][]method
	// byThread and byHash contain indexes of distinct. The key of a thread is its serial number.
	byThread map[uint32]int32
	byHash   map[uint64]int32
	// roots is the number of threads and variables in the file.
	roots int
}

func newStacks() *stacks {
	return &stacks{
		classes: map[int64]*class{}, frames: map[uint64]method{}, distinct: [][]method{nil},
		byThread: map[uint32]int32{}, byHash: map[uint64]int32{},
	}
}

// readStackRecord reads a record if it describes a class, a frame or a stack.
func (d *dump) readStackRecord(tag byte) {
	s := d.stacks
	switch tag {
	case tagLoadClass: // serial number, ID, trace, name
		b := d.take(24)
		if d.classes[id(b[4:])] == nil && d.spend(classCost) {
			d.classes[id(b[4:])] = &class{id: id(b[4:]), nameID: id(b[16:])}
		}
		if d.spend(entryCost) {
			s.classes[u4(b)] = d.classes[id(b[4:])]
		}
	case tagFrame: // ID, name, signature, file, serial number of the class, line
		if b := d.take(40); d.spend(entryCost) {
			s.frames[id(b)] = method{s.classes[u4(b[32:])], id(b[8:])}
		}
	case tagTrace:
		d.readStack()
	}
}

// readStack reads the stack of a thread, and releases its frames.
func (d *dump) readStack() {
	s := d.stacks
	b := d.take(12) // serial number, thread, number of frames
	thread := uint32(u4(b[4:]))
	var stack []method
	var hash uint64
	for n := u4(b[8:]); n > 0 && d.spend(entryCost); n-- {
		m := s.frames[id(d.take(idSize))]
		stack = append(stack, m)
		hash = hash*golden + m.name
		if m.class != nil {
			hash = hash*golden + m.class.id
		}
	}
	d.spent -= entryCost * len(s.frames)
	s.frames = make(map[uint64]method, len(s.frames)) // clear would keep the largest table
	if slices.Equal(s.distinct[s.byHash[hash]], stack) {
		d.spent -= entryCost * len(stack)
	} else if d.spend(rootCost) {
		s.byHash[hash] = int32(len(s.distinct))
		s.distinct = append(s.distinct, stack)
	}
	if d.spend(threadCost) {
		s.byThread[thread] = s.byHash[hash]
	}
}

// frameBytes returns the size of the frames in the instance at the offset of the reader. Its item
// has size bytes. Only the stack of a virtual thread has frames, and the file omits them.
func (d *dump) frameBytes(c *class, size int64) int64 {
	const wordSize, maxStack = 8, 16 << 20
	if c.stackSizeAt == 0 || c.stackSizeAt+4 > size {
		return 0
	}
	return min(wordSize*u4(d.peek(size)[c.stackSizeAt:]), maxStack)
}

// addStackRoot sets the root of a node to a thread or a variable that the table of roots may lack,
// unless the node has a better one.
func (g *graph) addStackRoot(item []byte) {
	s := g.dump.stacks
	i := g.find(id(item[1:]))
	if i == none || s.roots <= maxStackRoots {
		return
	}
	n := &g.nodes[i]
	r := s.root(item)
	r.visits = n.root != nil && n.root.visits
	if n.root == nil || r.compare(n.root) < 0 {
		n.root = &r
	}
}
