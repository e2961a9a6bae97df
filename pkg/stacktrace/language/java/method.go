// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package java

import (
	"regexp"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

const (
	// maxMethods limits the methods that are kept, and maxTable the size of a table of lines in
	// bytes.
	maxMethods, maxTable = 4 << 10, 32 << 10
	// maxNumber is the length of the longest number in bytes.
	maxNumber = 5
)

// method is a method of a class.
type method struct {
	name, file string
	// lines is the table of lines, or nil.
	lines []byte
}

// bytecodes returns the address of the first bytecode of a Method.
func (v *vm) bytecodes(method uint64) uint64 {
	return v.Word(method+v.offsets["Method._constMethod"]) + v.sizes["ConstMethod"]
}

// frame returns the frame for the index of a bytecode in a Method. Native methods have none.
func (v *vm) frame(address uint64, bytecode int) stacktrace.Frame {
	m, known := v.methods[address]
	if !known {
		m = v.method(address)
		if len(v.methods) < maxMethods {
			v.methods[address] = m
		}
	}
	return stacktrace.Frame{Function: m.name, File: m.file, Line: v.line(m.lines, bytecode), Language: stacktrace.Java}
}

func (v *vm) method(address uint64) method {
	const hasLines = 1 // oops/constMethod.hpp; since JDK 21 oops/constMethodFlags.hpp
	static := v.Word(address + v.offsets["Method._constMethod"])
	pool := v.Word(static + v.offsets["ConstMethod._constants"])
	class := v.symbol(v.Word(v.Word(pool+v.offsets["ConstantPool._pool_holder"]) + v.offsets["Klass._name"]))
	name := v.constant(pool, v.Uint16(static+v.offsets["ConstMethod._name_index"]))
	if class == "" || name == "" {
		return method{}
	}
	m := method{
		name: strings.ReplaceAll(class, "/", ".") + "." + name,
		file: stacktrace.SourceName(v.constant(pool, v.Uint16(pool+v.offsets["ConstantPool._source_file_name_index"]))),
	}
	if v.Uint16(static+v.offsets["ConstMethod._flags._flags"])&hasLines != 0 {
		// The table follows the bytecodes; see the picture in oops/constMethod.hpp.
		start := v.sizes["ConstMethod"] + uint64(v.Uint16(static+v.offsets["ConstMethod._code_size"]))
		size := 8*uint64(v.Int32(static+v.offsets["ConstMethod._constMethod_size"])) - start
		m.lines = v.Bytes(static+start, int(min(size, maxTable)))
	}
	return m
}

// constant returns a text in a constant pool. The entries follow the structure; see
// oops/constantPool.hpp.
func (v *vm) constant(pool uint64, index int) string {
	if index == 0 {
		return ""
	}
	return v.symbol(v.Word(pool + v.sizes["ConstantPool"] + 8*uint64(index)))
}

// symbol returns the text of a Symbol.
func (v *vm) symbol(address uint64) string {
	length := v.Uint16(address + v.offsets["Symbol._length"])
	return string(v.Bytes(address+v.offsets["Symbol._body"], min(length, maxText)))
}

var (
	// generated matches the methods that HotSpot generates for lambdas. Java omits them in stack
	// traces.
	generated = regexp.MustCompile(`\$\$Lambda(\$\d+)?\+0x|^java\.lang\.invoke\.(LambdaForm\$|\w+\$Holder\.)`)
	// unstable matches the address in the name of a generated class.
	unstable = regexp.MustCompile(`\+0x[0-9a-f]+`)
)

// visible returns a frame as Java prints it, or nothing if Java omits it.
func (v *vm) visible(f stacktrace.Frame) []stacktrace.Frame {
	if f.Function == "" || generated.MatchString(f.Function) {
		return nil
	}
	f.Function = unstable.ReplaceAllString(f.Function, "")
	return []stacktrace.Frame{f}
}

// line returns the line of a bytecode, or 0 if it is unknown. The table contains the distances to
// the next bytecode and to its line; see code/compressedStream.hpp and oops/method.cpp.
func (v *vm) line(table []byte, bytecode int) (found int) {
	const end, long = 0, 0xff
	if bytecode < 0 {
		return 0
	}
	at := 0
	line := 0
	for len(table) > 0 && table[0] != end {
		first := table[0]
		table = table[1:]
		if first == long {
			var steps, lines int
			steps, table = v.number(table)
			lines, table = v.number(table)
			at += signed(steps)
			line += signed(lines)
		} else {
			at += int(first >> 3)
			line += int(first & 7)
		}
		if at > bytecode {
			break
		}
		found = line
	}
	return max(found, 0)
}

func signed(n int) int { return n>>1 ^ -(n & 1) }

// number reads a compressed number, and returns the rest; see code/compressedStream.hpp. Since JDK
// 21, no byte of a number is 0; see utilities/unsigned5.hpp.
func (v *vm) number(b []byte) (n int, rest []byte) {
	const continues = 192
	for i := range min(len(b), maxNumber) {
		digit := int(b[i])
		if v.version >= 21 {
			digit--
		}
		n += digit << (6 * i)
		if b[i] < continues {
			return n, b[i+1:]
		}
	}
	return n, b[min(len(b), maxNumber):]
}
