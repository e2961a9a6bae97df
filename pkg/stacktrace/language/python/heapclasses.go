// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import "strings"

// kind says how the instances of a type store their content.
type kind uint8

const (
	// The zero kind has its pointers in its struct. That is assumed for unknown types of C
	// extensions.
	_ kind = iota
	// The kinds up to codeKind have no pointers that keep much memory alive.
	plainKind
	strKind
	bytesKind
	bytearrayKind
	arrayKind
	codeKind
	dictKind
	listKind
	tupleKind
	dequeKind
	setKind
	queueKind
	ndarrayKind
	typeKind
	moduleKind
	functionKind
	generatorKind
	frameKind
	exceptionKind
	lruLinkKind
)

// kinds contains the types of C by tp_name. Their subclasses have the same kind.
var kinds = map[string]kind{
	"int": plainKind, "float": plainKind, "NoneType": plainKind,
	"method_descriptor": plainKind, "wrapper_descriptor": plainKind,
	"getset_descriptor": plainKind, "member_descriptor": plainKind,
	"weakref": plainKind, "weakproxy": plainKind, "weakcallableproxy": plainKind, // older names of the next ones
	"weakref.ReferenceType": plainKind, "weakref.ProxyType": plainKind, "weakref.CallableProxyType": plainKind,
	"str": strKind, "bytes": bytesKind, "bytearray": bytearrayKind, "array.array": arrayKind, "code": codeKind,
	"dict": dictKind, "frozendict": dictKind, "list": listKind, "tuple": tupleKind, "collections.deque": dequeKind,
	"set": setKind, "frozenset": setKind, "_queue.SimpleQueue": queueKind, "numpy.ndarray": ndarrayKind,
	"type": typeKind, "module": moduleKind, "function": functionKind, "frame": frameKind,
	"generator": generatorKind, "coroutine": generatorKind, "async_generator": generatorKind,
	"BaseException": exceptionKind, "functools._lru_list_elem": lruLinkKind,
}

// These are fields of PyTypeObject in cpython/object.h. As all offsets of objects in the heap, they
// count from the end of PyObject, which is larger in free-threaded builds.
const (
	tpName, tpBasicSize, tpFlags, tpMembers = 8, 16, 152, 224
	tpBase, tpDict, tpDictOffset            = 240, 248, 272
)

// These are bits of tp_flags in object.h.
const (
	inlineValuesFlag, managedDictFlag, heapTypeFlag = 1 << 2, 1 << 4, 1 << 9
	gcFlag, metaclassFlag                           = 1 << 14, 1 << 31
)

// maxClasses limits the cached types, maxBases the depth of inheritance, and maxName names in
// bytes.
const maxClasses, maxBases, maxName = 1 << 15, 32, 100

// class describes a type.
type class struct {
	address, flags uint64
	kind           kind
	// size is tp_basicsize, and baseSize that of the base that determines the kind.
	size, baseSize uint64
	// dict is the offset of the pointer to __dict__ from the start of an instance, or 0.
	dict uint64
}

// isLeaf reports whether the search ignores the pointers in the instances of a type.
func (c *class) isLeaf() bool {
	if c.kind == strKind {
		return c.flags&gcFlag == 0 // a subclass can have attributes
	}
	return plainKind <= c.kind && c.kind <= codeKind
}

// class returns the type at an address, or nil if there is none.
func (o *objects) class(at uint64) *class {
	if c := o.classes[at]; c != nil || !o.isType(at) || len(o.classes) == maxClasses {
		return c
	}
	c := &class{address: at, flags: o.field(at, tpFlags), size: o.field(at, tpBasicSize)}
	if offset := o.field(at, tpDictOffset); offset < c.size {
		c.dict = offset
	}
	for _, base := range o.bases(at) {
		name := o.Text(o.field(base, tpName), maxName)
		// A class statement creates a heap type without a dot in its name, which can be any name.
		inC := o.field(base, tpFlags)&heapTypeFlag == 0 || strings.Contains(name, ".")
		if k, ok := kinds[name]; ok && inC {
			c.kind = k
			c.baseSize = o.field(base, tpBasicSize)
		}
	}
	o.classes[at] = c
	return c
}

// sharedKeys returns ht_cached_keys of a PyHeapTypeObject, since Python 3.11. It follows the
// PyTypeObject, which has grown twice.
func (o *objects) sharedKeys(c *class) uint64 {
	switch {
	case o.minor < 12:
		return o.field(c.address, 856)
	case o.minor < 15:
		return o.field(c.address, 864)
	}
	return o.field(c.address, 872)
}

// bases returns a type, and the chain of its tp_base.
func (o *objects) bases(at uint64) (all []uint64) {
	for ; at != 0 && len(all) < maxBases; at = o.field(at, tpBase) {
		all = append(all, at)
	}
	return all
}

// isType reports whether the metaclasses of an object lead to type, which is its own metaclass.
func (o *objects) isType(at uint64) bool {
	const maxMetaclasses = 4
	if !isPointer(at) || o.field(at, tpBasicSize)-o.objectSize >= largeObject {
		return false
	}
	for range maxMetaclasses {
		meta := o.typeOf(at)
		if !isPointer(meta) || o.field(meta, tpFlags)&metaclassFlag == 0 {
			return false
		}
		if meta == at {
			return true
		}
		at = meta
	}
	return false
}
