// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package signature

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"slices"
	"strconv"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/util/safetext"
)

// maxSignatureFrames is the number of frames that a signature covers. It is large enough to
// distinguish callers, and small enough to group crashes of the same bug.
const maxSignatureFrames = 5

// maxAbortFrames is like maxSignatureFrames, for programs without function names that ended
// themselves. The innermost frames can belong to the library that did so, for example that of Rust.
const maxAbortFrames = 16

// OfStack returns 16 hex digits that are equal if a program crashes again in the same functions.
// They are a hash of the program's name, the signal, and the names of the functions without
// addresses and versions. If the function that caused the crash is unknown, the hash covers build
// IDs and offsets, which differ in each version of the program. OfStack returns "" if no frame is
// in a known module, because unrelated crashes would be equal.
func OfStack(info corefile.CrashInfo, buildID string, stack frames.Stack) string {
	b := cause.Find(stack, !info.Fault)
	blamed := b.Stack[b.First:] // reporters distinguish the errors in one function
	named := len(blamed) > 0 && blamed[0].Is(frames.Named)
	limit := maxSignatureFrames
	switch {
	case named:
		stack = blamed
		limit += b.Faulty - b.First
	case !info.Fault || cause.FaultInAbort(stack):
		stack = blamed
		limit = maxAbortFrames
	}
	stack = stack[:min(len(stack), limit)]
	if info.Signal == 0 || !slices.ContainsFunc(stack, func(f frames.Frame) bool { return f.Module != "" || f.Function != "" }) {
		return ""
	}
	signal := strconv.Itoa(int(info.Signal))
	executable := safetext.Tail(info.Executable, frames.MaxPath)
	if named {
		return digest(append([]string{frames.WithoutVersion(path.Base(executable)), signal}, functions(stack)...))
	}
	parts := []string{cmp.Or(buildID, executable), signal}
	for _, f := range stack {
		switch {
		case f.Module == "": // the address can differ in each crash
			parts = append(parts, "", "")
		case f.BuildID != "":
			parts = append(parts, f.BuildID, f.Offset)
		default:
			parts = append(parts, f.Module, f.Offset)
		}
	}
	return digest(parts)
}

// functions returns the name of each function, or that of its module if it is unknown.
func functions(stack frames.Stack) (names []string) {
	for _, f := range stack {
		if f.Function != "" {
			names = append(names, frames.WithoutVariant(f.Function))
		} else {
			names = append(names, frames.WithoutVersion(path.Base(f.Module)))
		}
	}
	return names
}

// digest returns a hash of texts. Their lengths are included, so that different lists have
// different hashes.
func digest(texts []string) string {
	h := sha256.New()
	for _, s := range texts {
		fmt.Fprintf(h, "%d:%s", len(s), s)
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// OfTrace is like OfStack, for an error in a log and the frames from its cause on.
func OfTrace(err string, blamed frames.Stack) string {
	return digest(append([]string{err}, functions(blamed[:min(len(blamed), maxSignatureFrames)])...))
}
