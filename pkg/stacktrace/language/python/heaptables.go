// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

// maxLength is the length from which a table counts as damaged.
const maxLength = 1 << 31

// blockSlots is BLOCKLEN in Modules/_collectionsmodule.c. Samples of a deque come from its first
// maxBlocks blocks, because these form a linked list.
const blockSlots, maxBlocks = 64, 256

// table is the storage of a collection, such as a dict or a list.
type table struct {
	// slots includes the empty ones, and entries does not.
	slots, entries uint64
	// bytes is the size of the storage.
	bytes uint64
	// values and keys are the addresses of the first ones. Only dicts have keys.
	values, keys           uint64
	valueStride, keyStride uint8
	// In a deque, values is the first block, which begins with skipped unused slots.
	linked  bool
	skipped uint8
}

func array(first, n uint64) table {
	return table{slots: n, entries: n, bytes: 8 * n, values: first, valueStride: 8}
}

// table returns the storage of a collection. It is empty for other objects.
func (o *objects) table(at uint64, c *class) (t table) {
	switch c.kind {
	case dictKind: // ma_keys, ma_values and ma_used of PyDictObject
		t = o.dictTable(o.field(at, 16), o.field(at, 24))
		t.entries = o.field(at, 0)
	case listKind: // ob_item and ob_size of PyListObject
		t = array(o.field(at, 8), o.field(at, 0))
	case tupleKind:
		t = array(at+c.baseSize, o.field(at, 0))
	case setKind: // mask, used and table of PySetObject
		n := o.field(at, 16) + 1
		t = table{slots: n, entries: o.field(at, 8), bytes: 16 * n, values: o.field(at, 24), valueStride: 16}
	case dequeKind: // leftblock, ob_size and leftindex of dequeobject
		t = array(o.field(at, 8), o.field(at, 0))
		t.linked = true
		t.skipped = uint8(o.field(at, 24) % blockSlots)
	case queueKind: // items, items_cap and num_items of RingBuf in Modules/_queuemodule.c
		if o.minor >= 13 { // older versions use a list
			t = array(o.field(at, 24), o.field(at, 32))
			t.entries = o.field(at, 40)
		}
	case ndarrayKind:
		if byte(o.field(o.field(at, 40), 8)) == 'O' { // descr->kind: it contains objects
			data, size := o.buffer(at, c)
			t = array(data, size/8)
			t.bytes = 0 // they count as its buffer
		}
	}
	if t.slots >= maxLength {
		return table{}
	}
	t.entries = min(t.entries, t.slots)
	return t
}

// tableOf is like table, but is also empty unless the object has a kind.
func (o *objects) tableOf(at uint64, k kind) table {
	if c := o.classOf(at); c != nil && c.kind == k {
		return o.table(at, c)
	}
	return table{}
}

// dictTable returns the entries of a PyDictKeysObject. values is 0 unless instances share the keys.
// See internal/pycore_dict.h, and before Python 3.11 Objects/dict-common.h.
func (o *objects) dictTable(keys, values uint64) table {
	t := table{keyStride: 24} // hash, key, value
	var head uint64           // the bytes before the entries
	if size := o.word(keys + 8); o.minor < 11 {
		t.slots = o.word(keys + 32)
		head = 40 + size*indexBytes(size)
	} else { // the bytes of size are dk_log2_size, dk_log2_index_bytes and dk_kind
		t.slots = o.word(keys + 24)
		head = 32 + 1<<byte(size>>8)
		if byte(size>>16) != 0 {
			t.keyStride = 16 // strings contain their hash
		}
	}
	t.keys = keys + head + uint64(t.keyStride) - 16
	if values == 0 {
		t.values = t.keys + 8
		t.valueStride = t.keyStride
		t.bytes = head + t.slots*uint64(t.keyStride)
		return t
	}
	if o.minor >= 13 { // PyDictValues begins with its capacity
		t.slots = min(t.slots, o.word(values)&0xff)
		values += 8
	}
	t.values = values
	t.valueStride = 8
	t.bytes = 8 * t.slots
	return t
}

// indexBytes is DK_IXSIZE in Objects/dictobject.c of Python 3.10.
func indexBytes(size uint64) uint64 {
	switch {
	case size <= 0xff:
		return 1
	case size <= 0xffff:
		return 2
	}
	return 4
}

// slot returns the content of a slot. The value of an empty one is 0.
func (o *objects) slot(t *table, i uint64) (key, value uint64) {
	if t.linked { // a block has a link to the left, the slots, and a link to the right
		i = i%(maxBlocks*blockSlots) + uint64(t.skipped)
		block := t.values
		for range i / blockSlots {
			block = o.word(block + 8 + 8*blockSlots)
		}
		return 0, o.word(block + 8 + 8*(i%blockSlots))
	}
	value = o.word(t.values + i*uint64(t.valueStride))
	if t.keys != 0 && value != 0 {
		key = o.word(t.keys + i*uint64(t.keyStride))
	}
	return key, value
}

// step returns a number whose multiples visit each slot once. It is near the golden ratio of the
// length, so that any number of steps covers the table evenly.
func (t *table) step() uint64 {
	for step := t.slots*618_034/1_000_000 + 1; ; step++ {
		divisor := step
		for rest := t.slots; rest != 0; {
			divisor, rest = rest, divisor%rest
		}
		if divisor == 1 {
			return step
		}
	}
}
