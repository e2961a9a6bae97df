// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package minimalcore

import (
	"cmp"
	"io"
	"slices"
	"strings"
)

const (
	// minUnterminated is the length from which a string is also masked without its final zero, as
	// in the copies of Go. A shorter one could match binary data.
	minUnterminated = 6
	// maxString is MAX_ARG_STRLEN of the kernel, with pages of 4 KiB.
	maxString = 128 << 10
)

// maskedFile is a core file in which each copy of a start string NAME=VALUE has asterisks as its
// value. Zeros would look like an empty value. A value without its name stays, because it can also
// be a part of a path that debuggers need, as with PWD.
type maskedFile struct {
	file     io.ReaderAt
	replacer *strings.Replacer
	// margin is the number of further bytes that a read needs on each side, so that it also masks
	// the copies of which it has only a part.
	margin int64
}

func newMaskedFile(file io.ReaderAt, startStrings []string) maskedFile {
	// One string can begin with another, and a Replacer takes the first that matches.
	slices.SortFunc(startStrings, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	m := maskedFile{file: file}
	var pairs []string
	for _, s := range startStrings {
		name, value, _ := strings.Cut(s, "=")
		if isPath := s[0] == '/' || s[0] == '.' && strings.Contains(name, "/"); isPath || value == "" {
			continue
		}
		end := ""
		if len(s) < minUnterminated {
			end = "\x00"
		}
		pairs = append(pairs, s+end, name+"="+strings.Repeat("*", len(value))+end)
		m.margin = max(m.margin, int64(min(len(s), maxString)))
	}
	m.replacer = strings.NewReplacer(pairs...)
	return m
}

// argumentsIn returns the arguments in a result of corefile.Core.CommandLine. The last one can be
// cut. A truncated core can lack its start strings, so each word counts as an argument too.
func argumentsIn(line string, startStrings []string) []string {
	arguments := strings.Fields(line)
	for rest, more := line, true; more; _, rest, more = strings.Cut(rest, " ") {
		if rest != "" && slices.ContainsFunc(startStrings, func(s string) bool { return strings.HasPrefix(s, rest) }) {
			arguments = append(arguments, rest)
		}
	}
	return arguments
}

// ReadAt implements io.ReaderAt.
func (m maskedFile) ReadAt(b []byte, offset int64) (int, error) {
	before := min(m.margin, offset)
	around := make([]byte, before+int64(len(b))+m.margin)
	n, err := m.file.ReadAt(around, offset-before)
	if err != nil && err != io.EOF {
		return 0, err
	}
	masked := m.replacer.Replace(string(around[:n]))
	if n = copy(b, masked[min(before, int64(n)):]); n < len(b) {
		return n, io.EOF
	}
	return n, nil
}
