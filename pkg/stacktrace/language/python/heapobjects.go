// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

// largeObject is the size in bytes from which a single string or buffer is checked, and can be
// named.
const largeObject = 64 << 10

// objects reads objects from a heap that can change or be damaged. What it cannot read is zero.
type objects struct {
	*reader
	*pages
	// minor is N for Python 3.N.
	minor   int
	classes map[uint64]*class
}

func isPointer(at uint64) bool { return at%8 == 0 && at >= 64<<10 && at < 1<<48 }

func (o *objects) freeThreaded() bool { return o.objectSize > 16 }

// field returns the word at an offset from the end of PyObject.
func (o *objects) field(at, offset uint64) uint64 { return o.word(at + o.objectSize + offset) }

func (o *objects) typeOf(at uint64) uint64 { return o.word(at + o.objectSize - 8) }

// references returns the reference count of an object, or 0 if it was freed; see object.h. That of
// an immortal object is very large.
func (o *objects) references(at uint64) uint32 {
	if o.freeThreaded() {
		shared := int64(o.word(at+16)) >> 2 // ob_ref_shared
		count := uint32(o.word(at+8)>>32) + uint32(shared)
		if shared > 1<<58 { // it contains _Py_REF_DEFERRED, whose lower bits are -1
			return max(count+1, 1)
		}
		return count
	}
	count := o.word(at)
	if uint16(count>>32) != 0 { // the allocator has stored a pointer
		return 0
	}
	return uint32(count)
}

// classOf returns the type of a live object, or nil if any other number is passed.
func (o *objects) classOf(at uint64) *class {
	if !isPointer(at) {
		return nil
	}
	for {
		if o.references(at) != 0 {
			if c := o.class(o.typeOf(at)); c != nil {
				return c
			}
		}
		if !o.reload(at) { // the object can be younger than the copy of its page
			return nil
		}
	}
}

func (o *objects) is(at uint64, k kind) bool {
	c := o.classOf(at)
	return c != nil && c.kind == k
}

// size returns the bytes of an object with its buffer, but without its table and other objects.
func (o *objects) size(at uint64, c *class) float32 {
	const alignment, gcHeader, managedHeader = 16, 16, 16
	size := c.size
	if c.flags&gcFlag != 0 && !o.freeThreaded() {
		size += gcHeader
	}
	if c.flags&managedDictFlag != 0 {
		size += managedHeader
	}
	if c.kind == strKind && c.isLeaf() {
		size = o.asciiSize
	}
	return float32(size+alignment/2) + o.resident(o.buffer(at, c))
}

// buffer returns the data that an object owns.
func (o *objects) buffer(at uint64, c *class) (address, size uint64) {
	switch c.kind {
	case strKind: // see reader.text
		state := o.field(at, 16) >> o.textKind
		size = o.field(at, 0) * (state & 7)
		if compact := state>>3&1 == 1; !compact {
			return o.word(at + o.unicodeSize), size
		}
		return at, size
	case bytesKind:
		return at, o.field(at, 0)
	case bytearrayKind: // ob_bytes and ob_alloc of PyByteArrayObject
		return o.field(at, 16), o.field(at, 8)
	case arrayKind: // ob_item, ob_size and ob_descr->itemsize in Modules/arraymodule.c
		return o.field(at, 8), o.field(at, 0) * (o.word(o.field(at, 24)) >> 32)
	case ndarrayKind: // PyArrayObject_fields in ndarraytypes.h of NumPy 1 and 2
		const data, nd, dimensions, strides, flags, ownsData = 0, 8, 16, 24, 48, 4
		if o.field(at, flags)&ownsData == 0 {
			return 0, 0
		}
		for i := range o.field(at, nd) % 64 {
			length := o.word(o.field(at, dimensions) + 8*i)
			if length == 0 {
				return 0, 0
			}
			size = max(size, length*o.word(o.field(at, strides)+8*i))
		}
		return o.field(at, data), size
	}
	return 0, 0
}

// attributes returns the __dict__ of an object. Since Python 3.11, an instance can have only its
// values instead, and the type has their keys; see internal/pycore_object.h.
func (o *objects) attributes(at uint64, c *class) (dict uint64, inline table) {
	switch {
	case c.kind == typeKind:
		return o.field(at, tpDict), table{}
	case c.dict != 0:
		return o.word(at + c.dict), table{}
	case o.minor < 11 || c.flags&managedDictFlag == 0:
		return 0, table{}
	case o.freeThreaded():
		dict = o.word(at - 8)
	default:
		dict = o.word(at - 24)
	}
	switch {
	case o.minor == 11 && dict == 0 && o.word(at-32) != 0:
		return 0, o.dictTable(o.sharedKeys(c), o.word(at-32))
	case o.minor == 12 && dict%2 == 1:
		return 0, o.dictTable(o.sharedKeys(c), dict+1)
	case o.minor >= 13 && dict == 0 && c.flags&inlineValuesFlag != 0:
		return 0, o.dictTable(o.sharedKeys(c), at+c.size)
	}
	return dict, table{}
}
