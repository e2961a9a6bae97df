// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

// workForResult is the work that inCode leaves for the rest of the result.
const workForResult = 500 * pageWork

// inCode reports whether a function of the program has or uses the name of an attribute. Others can
// be data, because of setattr. Names in code are interned, so equal ones have the same address.
func (g *graph) inCode(name uint64, owner *node) bool {
	// A large program has too many functions, so those of the owner and its types come first.
	for _, at := range append(g.bases(owner.class.address), owner.address) {
		g.addNamesOfMethods(at)
	}
	for ; !g.codeNames[name] && g.named < len(g.nodes) && g.work > workForResult; g.named++ {
		switch n := &g.nodes[g.named]; {
		case n.relation == call:
			g.addNames(n.label, 0)
		case n.address != 0 && n.class.kind == functionKind:
			g.addNames(g.codeOf(n.address), 0)
		}
	}
	return g.codeNames[name]
}

// addNamesOfMethods calls addNames for the functions of a type or a module.
func (g *graph) addNamesOfMethods(at uint64) {
	const nesting = 2
	c := g.classOf(at)
	if c == nil {
		return
	}
	dict, _ := g.attributes(at, c)
	t := g.tableOf(dict, dictKind)
	for i := uint64(0); i < min(t.slots, maxAttributes) && g.work > workForResult; i++ {
		if _, value := g.slot(&t, i); g.is(value, functionKind) {
			g.addNames(g.codeOf(value), nesting)
		}
	}
}

// codeOf returns func_code of a PyFunctionObject.
func (g *graph) codeOf(function uint64) uint64 {
	if g.minor < 10 {
		return g.field(function, 0)
	}
	return g.field(function, 32)
}

// addNames adds co_name and co_names of a PyCodeObject to codeNames. It also adds those of the
// functions within it, such as lambdas, down to a depth.
func (g *graph) addNames(code uint64, depth int) {
	if len(g.codeNames) > cap(g.nodes)/2 || !g.is(code, codeKind) {
		return
	}
	g.codeNames[g.word(code+g.file+8)] = true
	coNames := uint64(16)
	if g.minor < 11 {
		coNames = 48
	}
	names := g.tableOf(g.field(code, coNames), tupleKind)
	for i := range min(names.slots, maxAttributes) {
		g.work -= pointerWork
		_, name := g.slot(&names, i)
		g.codeNames[name] = true
	}
	if depth == 0 {
		return
	}
	constants := g.tableOf(g.field(code, coNames-8), tupleKind) // co_consts
	for i := uint64(0); i < min(constants.slots, maxAttributes) && g.work > workForResult; i++ {
		_, constant := g.slot(&constants, i)
		g.addNames(constant, depth-1)
	}
}
