// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

var (
	variant   = regexp.MustCompile(`(\.(part|constprop|isra|cold|llvm|lto_priv)(\.\d+)*)+$|@.*$| \[clone .*$`)
	wordStart = regexp.MustCompile(`([a-z\d])([A-Z])|([A-Z])([A-Z][a-z])`)
	version   = regexp.MustCompile(`[-.\d]+(\.so)?[.\d]*$`)
)

// WithoutVariant removes the suffixes that compilers and linkers add to the name of a function.
func WithoutVariant(function string) string {
	if !strings.ContainsAny(function, ".@[") { // other names have no match
		return function
	}
	return variant.ReplaceAllString(function, "")
}

// WithoutVersion removes the version at the end of a file name, as in python3.11 and libssl.so.3.
func WithoutVersion(name string) string { return version.ReplaceAllString(name, "") }

// Name returns a name that identifies a function in its program. It omits the parts that
// differ between compilers and versions of the program.
func (f Frame) Name() string {
	name, closure := f.SplitName()
	if name == "" {
		return fmt.Sprintf("%s:%d", path.Base(f.File), f.Line)
	}
	if languages[stacktrace.Language(f.Language)].perFile {
		return path.Base(f.File) + ":" + name + closure
	}
	return name + closure
}

// SplitName splits the name of a closure into that of the function that contains it, or "" if that
// is unknown, and the rest.
func (f Frame) SplitName() (name, rest string) {
	return split(stacktrace.Language(f.Language), f.Function)
}

// CallNames returns the name of each function, or else the location of the call.
func (s Stack) CallNames() (names []string) {
	for _, f := range s {
		if f.Is(Named) {
			names = append(names, f.Name())
		} else {
			names = append(names, f.Module+"+"+f.Offset)
		}
	}
	return names
}

// WithLambdas adds the function that contains a lambda to the name of the lambda.
func (r Rule) WithLambdas(s Stack) Stack {
	s = slices.Clone(s)
	for i := range s[1:] {
		if !strings.HasPrefix(s[i].Function, "operator()") {
			continue
		}
		if m := lambda.FindStringSubmatch(s[i+1].Function); m != nil {
			renamed := s[i:].Plain()
			renamed[0].Function = m[1] + unnumberedLambda
			s[i] = r.Classify(renamed)[0]
		}
	}
	return s
}

// words returns the subject of byWords.
func words(l stacktrace.Language, function string) string {
	name, _ := split(l, function)
	name = name[strings.LastIndexAny(name, ":.")+1:]
	return strings.Trim(strings.ToLower(wordStart.ReplaceAllString(name, "${1}${3}_${2}${4}")), "_")
}

// method returns the subject of byMethod.
func method(l stacktrace.Language, function string) string {
	if languages[l].withoutClass {
		return ""
	}
	name, _ := split(l, function)
	if l == stacktrace.Go {
		_, name = SplitPackage(name)
	}
	return name
}

// SplitPackage splits the name of a Go function into its package and the rest.
func SplitPackage(name string) (pkg, function string) {
	path := name[:strings.LastIndexByte(name, '/')+1]
	pkg, function, _ = strings.Cut(name[len(path):], ".")
	return path + pkg, function
}

// withoutParameters removes the parameters of functions and templates.
func withoutParameters(name string) string {
	var b strings.Builder
	depth := 0
	for i, r := range name {
		switch {
		case depth == 0 && strings.HasPrefix(name[i:], "operator"): // may contain a bracket
			return b.String() + name[i:]
		case strings.ContainsRune("<([", r) && i > 0:
			depth++
		case depth == 0:
			b.WriteRune(r)
		case strings.ContainsRune(">)]", r) && name[i-1] != '-': // not the arrow before a result
			depth--
		}
	}
	if depth > 0 { // the name is shortened
		return name
	}
	return b.String()
}
