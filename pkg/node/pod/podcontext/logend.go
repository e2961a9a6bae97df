// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"bytes"
	"errors"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
)

// minPart is the smallest end of a long line that Shorten keeps, in bytes.
const minPart = 1 << 10

// ErrLogRemoved means that the log of a run is missing, while those of other runs exist.
var ErrLogRemoved = errors.New("the kubelet has removed the log")

// End is like tail, but returns up to lastwords.Window bytes in any number of lines. It also
// returns nothing if Lines is 0. Unlike tail, it can return ErrLogRemoved.
func (l Logs) End(id cgroup.ID, c identity.Container) ([]byte, error) {
	l.Bytes = min(l.Bytes, lastwords.Window)
	if l.Lines > 0 {
		l.Lines = l.Bytes
	}
	return l.readTail(id, c)
}

// Shorten returns a copy of the last lines of a result of End, at most v1alpha1.MaxLogBytes. If the
// limit is within a long line, "..." replaces the beginning of its text.
func Shorten(log []byte) []byte {
	cut := len(log) - v1alpha1.MaxLogBytes
	if cut <= 0 {
		return bytes.Clone(log)
	}
	part, rest, _ := bytes.Cut(log[cut:], []byte("\n"))
	if len(part) < minPart {
		return bytes.Clone(rest)
	}
	line := log[bytes.LastIndexByte(log[:cut], '\n')+1:]
	fields := bytes.SplitAfterN(line[:minPart/2], []byte(" "), 3) // time, stream and text
	head := append(bytes.Join(fields[:len(fields)-1], nil), "..."...)
	return slices.Concat(head, log[cut+len(head):])
}
