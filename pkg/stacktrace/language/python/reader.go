// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"encoding/binary"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

const (
	// innermost and maxFrames limit the frames of a thread that are returned. maxDepth limits the
	// frames that are counted.
	innermost, maxFrames, maxDepth = 64, 80, 1 << 16
	// maxText limits names in characters. maxTexts limits the number of different names.
	maxText, maxTexts = 1 << 10, 4 << 10
	// maxTable limits tables of lines in bytes.
	maxTable = 64 << 10
	// maxRead is the budget of a reader.
	maxRead = 64 << 20
	// tag masks the lowest bits of references in frames, in which Python 3.14 stores flags; see
	// internal/pycore_stackref.h.
	tag = 7
)

// reader reads objects of the interpreter. Values that it cannot read are zero.
type reader struct {
	layout
	stacktrace.Reader
	process *stacktrace.Process
	// interpreter is the address of the newest PyInterpreterState.
	interpreter uint64
	texts       map[uint64]string
	// owners is the result of holders. It is nil until it is needed.
	owners map[uint64]int64
}

// frameAddresses returns the frames of a PyThreadState, and the number of those that are omitted
// after the innermost ones.
func (r *reader) frameAddresses(state uint64) (found []uint64, omitted int) {
	at := state
	for _, offset := range r.current {
		if at = r.Word(at + offset); at == 0 {
			return nil, 0
		}
	}
	for range maxDepth {
		if at == 0 {
			break
		}
		if !r.internal(at) {
			if len(found) == maxFrames {
				found = slices.Delete(found, innermost, innermost+1)
				omitted++
			}
			found = append(found, at)
		}
		at = r.Word(at + r.previous)
	}
	return found, omitted
}

// frames returns the functions of a PyThreadState.
func (r *reader) frames(state uint64) []stacktrace.Frame {
	found, omitted := r.frameAddresses(state)
	var frames []stacktrace.Frame
	for i, at := range found {
		if f := r.frame(at); f.Function != "" || f.File != "" {
			frames = append(frames, f)
		}
		if i == innermost-1 && frames != nil {
			frames[len(frames)-1].Omitted = omitted
		}
	}
	return frames
}

// internal reports whether a frame belongs to the interpreter, not to a function.
func (r *reader) internal(frame uint64) bool {
	const ownedByFunction = 2 // higher values are internal; see enum _frameowner, beside _PyInterpreterFrame
	if r.owner == 0 {
		return false
	}
	owner := r.Bytes(frame+r.owner, 1)
	return owner != nil && owner[0] > ownedByFunction
}

func (r *reader) frame(at uint64) stacktrace.Frame {
	code := r.Word(at+r.code) &^ tag
	return stacktrace.Frame{
		Function: r.text(r.Word(code + r.function)),
		File:     stacktrace.SourceName(r.text(r.Word(code + r.file))),
		Line:     r.lineOf(at, code),
		Language: stacktrace.Python,
	}
}

// lineOf returns the line of the instruction that a frame executes, or 0 if it is unknown.
func (r *reader) lineOf(frame, code uint64) int {
	offset := r.offset(frame, code)
	first := r.Int32(code + r.firstLine)
	if offset < 0 {
		return max(first, 0) // The function has not started.
	}
	b := r.bytes(r.Word(code + r.lineTable))
	if b == nil {
		return 0
	}
	return max(r.line(b, first, offset), 0)
}

// offset returns the position of the instruction that a frame executes, in the unit of its version.
func (r *reader) offset(frame, code uint64) int {
	if r.instructions != 0 {
		return int(r.Word(frame+r.instruction) - r.bytecode(frame, code))
	}
	return r.Int32(frame + r.instruction)
}

// bytes returns at most maxTable bytes of a PyBytesObject, or nil if it cannot be read.
func (r *reader) bytes(at uint64) []byte {
	size := min(r.Word(at+r.objectSize), maxTable) // ob_size, ob_shash, ob_sval; see cpython/bytesobject.h, in 3.8 bytesobject.h
	return r.Bytes(at+r.objectSize+16, int(size))
}

// bytecode returns the address of the instructions that a frame executes.
func (r *reader) bytecode(frame, code uint64) uint64 {
	if r.codeCopies != 0 {
		copies := r.Word(code + r.codeCopies) // _PyCodeArray in cpython/code.h of 3.14: the number of copies, and their addresses
		if i := uint64(r.Int32(frame + r.codeIndex)); i < r.Word(copies) {
			return r.Word(copies + 8 + 8*i)
		}
	}
	return code + r.instructions
}

// text returns the value of a string object, or "" if it cannot be read.
func (r *reader) text(at uint64) string {
	if s, ok := r.texts[at]; ok || len(r.texts) == maxTexts {
		return s
	}
	// PyASCIIObject in cpython/unicodeobject.h: length, hash, and the bits of state
	length := r.Word(at + r.objectSize)
	state := r.Int32(at + r.objectSize + 16)
	state >>= r.textKind
	size := uint64(state & 7)
	compact := state>>3&1 == 1
	ascii := state>>4&1 == 1
	data := at + r.unicodeSize
	if ascii {
		data = at + r.asciiSize
	}
	if !compact || size != 1 && size != 2 && size != 4 {
		return ""
	}
	b := r.Bytes(data, int(min(length, maxText)*size))
	if b == nil {
		return ""
	}
	var s strings.Builder
	for ; len(b) > 0; b = b[size:] {
		var char [4]byte
		copy(char[:], b[:size])
		s.WriteRune(rune(binary.LittleEndian.Uint32(char[:])))
	}
	r.texts[at] = s.String()
	return s.String()
}
