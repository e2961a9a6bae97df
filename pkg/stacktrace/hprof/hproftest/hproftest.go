// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package hproftest writes heap dumps of Java for tests.
package hproftest

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
)

// ID is the ID of a class or an object. 0 is null.
type ID = uint64

// Dump is a heap dump that is being built. The zero value is empty.
type Dump struct {
	records, classes []byte
	objects          [][]byte
	last             ID
	strings          map[string]ID
	serials          map[ID]uint32
	threads          uint32
	// running contains the classes of frames by their name.
	running    map[string]ID
	stackChunk ID
}

func encode(values ...any) (b []byte) {
	for _, v := range values {
		b, _ = binary.Append(b, binary.BigEndian, v) // all values have a fixed size
	}
	return b
}

func record(tag byte, body []byte) []byte {
	return append(encode(tag, uint32(0), uint32(len(body))), body...)
}

// NewID returns the ID for an object.
func (d *Dump) NewID() ID {
	d.last += 24
	return d.last
}

func (d *Dump) name(text string) ID {
	if d.strings == nil {
		d.strings = map[string]ID{}
		d.serials = map[ID]uint32{}
	}
	if d.strings[text] == 0 {
		d.strings[text] = d.NewID()
		d.records = append(d.records, record(1, encode(d.strings[text], []byte(text)))...)
	}
	return d.strings[text]
}

// Class adds a class, such as java/util/HashMap, whose fields are all references.
func (d *Dump) Class(name string, super ID, fields ...string) ID {
	return d.class(name, super, encode(uint16(0)), fields)
}

// Static adds a class with one static field.
func (d *Dump) Static(class, field string, value ID) {
	d.class(class, 0, encode(uint16(1), d.name(field), byte(2), value), nil)
}

func (d *Dump) class(name string, super ID, statics []byte, fields []string) ID {
	id := d.NewID()
	nameID := d.name(name)
	d.serials[id] = uint32(len(d.serials) + 1)
	d.records = append(d.records, record(2, encode(d.serials[id], id, uint32(0), nameID))...)
	d.classes = append(d.classes, encode(byte(0x20), id, uint32(0), super, [5]ID{}, uint32(0), uint16(0), statics, uint16(len(fields)))...)
	for _, f := range fields {
		d.classes = append(d.classes, encode(d.name(f), byte(2))...)
	}
	return id
}

// Object adds an instance, with the values of its own fields and then of the inherited ones.
func (d *Dump) Object(class ID, values ...ID) ID { return d.ObjectAt(d.NewID(), class, values...) }

// ObjectAt is like Object, with a result of NewID.
func (d *Dump) ObjectAt(id, class ID, values ...ID) ID {
	d.objects = append(d.objects, encode(byte(0x21), id, uint32(0), class, uint32(8*len(values)), values))
	return id
}

// Array adds an array of objects.
func (d *Dump) Array(class ID, elements ...ID) ID {
	id := d.NewID()
	d.objects = append(d.objects, encode(byte(0x22), id, uint32(0), uint32(len(elements)), class, elements))
	return id
}

// Bytes adds an array of bytes.
func (d *Dump) Bytes(content []byte) ID {
	id := d.NewID()
	d.objects = append(d.objects, encode(byte(0x23), id, uint32(0), uint32(len(content)), byte(8), content))
	return id
}

// IntsAt adds an array of n integers. Its ID is its address.
func (d *Dump) IntsAt(id ID, n int) {
	d.objects = append(d.objects, encode(byte(0x23), id, uint32(0), uint32(n), byte(10), make([]byte, 4*n)))
}

// VirtualStack adds the stack of a virtual thread, with frames of size bytes.
func (d *Dump) VirtualStack(size int) ID {
	if d.stackChunk == 0 {
		d.stackChunk = d.Class("jdk/internal/vm/StackChunk", 0, "parent", "size")
		d.classes[len(d.classes)-1] = 10 // the last field is an integer
	}
	id := d.NewID()
	d.objects = append(d.objects, encode(byte(0x21), id, uint32(0), d.stackChunk, uint32(12), ID(0), uint32(size/8)))
	return id
}

// Frame is a running method, with the value of one variable.
type Frame struct {
	Class, Method string
	Variable      ID
}

// Thread adds a thread with a stack, the innermost frame first.
func (d *Dump) Thread(stack ...Frame) {
	if d.threads++; d.running == nil {
		d.running = map[string]ID{}
	}
	var frames []ID
	for i, f := range stack {
		if d.running[f.Class] == 0 {
			d.running[f.Class] = d.Class(f.Class, 0)
		}
		id := d.NewID()
		frame := record(4, encode(id, d.name(f.Method), ID(0), ID(0), d.serials[d.running[f.Class]], uint32(0)))
		d.records = append(d.records, frame...)
		d.objects = append(d.objects, encode(byte(3), f.Variable, d.threads, uint32(i)))
		frames = append(frames, id)
	}
	d.records = append(d.records, record(5, encode(d.threads, d.threads, uint32(len(frames)), frames))...)
}

// Shuffle puts the objects in a random order, which is the same in each run.
func (d *Dump) Shuffle() {
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(d.objects), func(i, j int) { d.objects[i], d.objects[j] = d.objects[j], d.objects[i] })
}

// File returns the content of the file.
func (d *Dump) File() []byte {
	head := encode([]byte("JAVA PROFILE 1.0.2\x00"), uint32(8), uint64(0))
	return slices.Concat(head, d.records, record(0x1c, d.classes), record(0x1c, slices.Concat(d.objects...)), record(0x2c, nil))
}

// Leak returns a file in which the static field Shop.CACHE holds an array of size bytes.
func Leak(size int) []byte {
	d := &Dump{}
	d.Static("Shop", "CACHE", d.Bytes(make([]byte, size)))
	return d.File()
}
