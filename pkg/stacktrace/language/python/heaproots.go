// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import "slices"

// maxLocals limits the variables of a call, and maxThreads the threads of an interpreter.
const maxLocals, maxThreads = 512, 16 << 10

// addRoots adds the modules and the running calls. If several variables refer to an object, the
// first one names it. So modules precede calls, and old calls precede new ones.
func (g *graph) addRoots() {
	for at := g.interpreter; at != 0 && !g.exhausted(); at = g.word(at + g.nextInterpreter) {
		g.addModules(g.modules(at))
		var states []uint64
		for s := g.word(at + g.threads); s != 0 && len(states) < maxThreads; s = g.word(s + g.nextThread) {
			states = append(states, s)
		}
		for _, state := range slices.Backward(states) {
			for _, frame := range slices.Backward(g.stack(state)) {
				g.addCall(0, frame)
			}
		}
	}
}

// stack returns the frames of a thread. A running one changes its inner frames, which link to the
// outer ones. So stack reads them until two results end with the same call.
func (g *graph) stack(state uint64) (best []uint64) {
	const attempts = 8
	for range attempts {
		g.forget()
		frames, _ := g.frameAddresses(state)
		if len(frames) == 0 {
			continue
		}
		outermost := frames[len(frames)-1]
		if len(best) > 0 && best[len(best)-1] == outermost {
			return frames
		}
		if g.is(g.word(outermost+g.code)&^tag, codeKind) {
			best = frames
		}
	}
	return best
}

// modules returns sys.modules. Its offset in PyInterpreterState differs in each version, but no
// other dict there begins with the module sys.
func (g *graph) modules(interpreter uint64) table {
	const searched = 16 << 10
	for offset := uint64(0); offset < searched; offset += 8 {
		at := g.word(interpreter + offset)
		t := g.tableOf(at, dictKind)
		if t.slots == 0 {
			continue
		}
		if name, value := g.slot(&t, 0); g.is(value, moduleKind) && g.hasText(name, "sys") {
			g.found[at] = 0
			return t
		}
	}
	return table{}
}

func (g *graph) hasText(at uint64, text string) bool {
	return g.field(at, 0) == uint64(len(text)) && g.text(at) == text
}

// addModules adds the modules in the order in which their imports have ended, so that the one that
// defines a variable precedes those that import it. That is the order of t, except for __main__.
func (g *graph) addModules(t table) {
	var mainName, main uint64
	for i := uint64(0); i < t.slots && !g.exhausted(); i++ {
		if name, value := g.slot(&t, i); main == 0 && g.hasText(name, "__main__") {
			mainName = name
			main = value
		} else if value != main {
			g.follow(0, value, module, name)
		}
	}
	g.follow(0, main, module, mainName)
}

// addCall adds a PyFrameObject, or since Python 3.11 a _PyInterpreterFrame.
func (g *graph) addCall(from int32, frame uint64) {
	if code := g.word(frame+g.code) &^ tag; g.is(code, codeKind) {
		g.add(node{address: frame, label: code, parent: from, relation: call})
	}
}

// followFrame follows the pointers of a generator, a coroutine or a frame object.
func (g *graph) followFrame(from int32, at uint64, c *class) {
	switch {
	case c.kind == frameKind && g.minor < 11:
		g.addCall(from, at)
		g.follow(from, g.word(at+g.previous), internal, 0)
	case c.kind == frameKind: // f_frame and f_back of PyFrameObject
		g.addCall(from, g.field(at, 8))
		g.follow(from, g.field(at, 0), internal, 0)
	case g.minor < 11: // gi_frame of PyGenObject
		g.follow(from, g.field(at, 0), internal, 0)
	default:
		frame := at + g.objectSize + 56 // gi_iframe
		if g.minor == 11 {
			frame += 8
		}
		var executing int8 // FRAME_EXECUTING in internal/pycore_frame.h
		if g.minor >= 15 {
			executing = 4
		}
		if state := int8(g.word(frame-8) >> 24); state <= executing { // gi_frame_state: it has not ended
			g.addCall(from, frame)
		}
	}
}

// followLocals follows the variables of a call. In a coroutine, it also follows the stack of
// values, which contains what the coroutine awaits.
func (g *graph) followLocals(from int32, frame, code uint64) {
	if g.word(frame+g.code)&^tag != code {
		return // another call has replaced it
	}
	at, end := g.frameSlots(frame)
	lists := []uint64{g.file - 16} // co_localsplusnames
	if g.minor < 11 {
		lists = []uint64{72, 88, 80} // co_varnames, co_cellvars, co_freevars
	}
	for _, offset := range lists {
		names := g.tableOf(g.word(code+offset), tupleKind)
		for i := range min(names.slots, maxLocals) {
			_, name := g.slot(&names, i)
			g.follow(from, g.word(at)&^tag, local, name)
			at += 8
		}
	}
	if running := g.nodes[from].parent == 0; running || end-at > 8*maxLocals {
		return
	}
	for i := range (end - at) / 8 {
		g.follow(from, g.word(at+8*i)&^tag, internal, 0)
	}
}

// frameSlots returns the addresses of the first variable of a frame, and of the end of its stack of
// values. The latter is only valid while the frame does not run.
func (g *graph) frameSlots(frame uint64) (first, end uint64) {
	switch {
	case g.minor < 10: // f_localsplus, f_stacktop
		return frame + 360, g.word(frame + 72)
	case g.minor == 10: // f_localsplus, f_valuestack, f_stackdepth
		return frame + 352, g.word(frame+64) + 8*uint64(uint32(g.word(frame+80)))
	case g.minor < 14: // stacktop
		return frame + g.locals, frame + g.locals + 8*uint64(uint32(g.word(frame+64)))
	}
	return frame + g.locals, g.word(frame + 64) // stackpointer
}
