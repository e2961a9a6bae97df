// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package recordcache

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"time"
)

// timeType is encoded as seconds and nanoseconds, because its fields are not exported.
var timeType = reflect.TypeFor[time.Time]()

// appendBinary appends a compact binary form of v to b. It supports the types of API objects, and
// panics for others. The form has no names and no version: it is only for the memory of a process.
// Lists decode each record, and CBOR takes almost three times as long, JSON seven times.
func appendBinary(b []byte, v reflect.Value) []byte {
	switch v.Kind() {
	case reflect.String:
		b = binary.AppendUvarint(b, uint64(v.Len()))
		return append(b, v.String()...)
	case reflect.Bool:
		if v.Bool() {
			return append(b, 1)
		}
		return append(b, 0)
	case reflect.Int, reflect.Int32, reflect.Int64:
		return binary.AppendVarint(b, v.Int())
	case reflect.Uint8:
		return append(b, byte(v.Uint()))
	case reflect.Pointer:
		if v.IsNil() {
			return append(b, 0)
		}
		return appendBinary(append(b, 1), v.Elem())
	case reflect.Slice:
		if v.IsNil() {
			return append(b, 0)
		}
		b = binary.AppendUvarint(b, uint64(v.Len())+1)
		for i := range v.Len() {
			b = appendBinary(b, v.Index(i))
		}
		return b
	case reflect.Map:
		if v.IsNil() {
			return append(b, 0)
		}
		b = binary.AppendUvarint(b, uint64(v.Len())+1)
		for i := v.MapRange(); i.Next(); {
			b = appendBinary(appendBinary(b, i.Key()), i.Value())
		}
		return b
	case reflect.Struct:
		if v.Type() == timeType {
			t := v.Interface().(time.Time)
			if t.IsZero() {
				return append(b, 0)
			}
			return binary.AppendVarint(binary.AppendVarint(append(b, 1), t.Unix()), int64(t.Nanosecond()))
		}
		for i, n := 0, v.NumField(); i < n; i++ { // v.Fields also creates descriptions of the fields
			b = appendBinary(b, v.Field(i))
		}
		return b
	}
	panic(fmt.Sprintf("records must not contain %s", v.Type()))
}

// decoder reads the result of appendBinary. The zero value allocates each string.
type decoder struct {
	// text is a copy of all data, or empty. The strings in slices are parts of it, because a record
	// has hundreds of them. Others are not: callers keep some of those for a long time.
	text   string
	shared bool // within a slice
}

// read sets v, which is zero, to the value at the beginning of b, and returns the rest of b.
func (d decoder) read(b []byte, v reflect.Value) []byte {
	switch v.Kind() {
	case reflect.String:
		n, b := readUvarint(b)
		if d.shared {
			v.SetString(d.text[len(d.text)-len(b):][:n])
		} else if n > 0 {
			v.SetString(string(b[:n]))
		}
		return b[n:]
	case reflect.Bool:
		v.SetBool(b[0] != 0)
		return b[1:]
	case reflect.Int, reflect.Int32, reflect.Int64:
		n, b := readVarint(b)
		v.SetInt(n)
		return b
	case reflect.Uint8:
		v.SetUint(uint64(b[0]))
		return b[1:]
	case reflect.Pointer:
		if b[0] == 0 {
			return b[1:]
		}
		v.Set(reflect.New(v.Type().Elem()))
		return d.read(b[1:], v.Elem())
	case reflect.Slice:
		n, b := readUvarint(b)
		if n == 0 {
			return b
		}
		v.Set(reflect.MakeSlice(v.Type(), int(n-1), int(n-1)))
		d.shared = d.text != ""
		for i := range v.Len() {
			b = d.read(b, v.Index(i))
		}
		return b
	case reflect.Map:
		n, b := readUvarint(b)
		if n == 0 {
			return b
		}
		v.Set(reflect.MakeMapWithSize(v.Type(), int(n-1)))
		for range n - 1 {
			key := reflect.New(v.Type().Key()).Elem()
			value := reflect.New(v.Type().Elem()).Elem()
			b = d.read(d.read(b, key), value)
			v.SetMapIndex(key, value)
		}
		return b
	case reflect.Struct:
		if v.Type() == timeType {
			if b[0] == 0 {
				return b[1:]
			}
			seconds, b := readVarint(b[1:])
			nanoseconds, b := readVarint(b)
			v.Set(reflect.ValueOf(time.Unix(seconds, nanoseconds)))
			return b
		}
		for i, n := 0, v.NumField(); i < n; i++ {
			b = d.read(b, v.Field(i))
		}
	}
	return b
}

func readUvarint(b []byte) (uint64, []byte) {
	n, length := binary.Uvarint(b)
	return n, b[length:]
}

func readVarint(b []byte) (int64, []byte) {
	n, length := binary.Varint(b)
	return n, b[length:]
}
