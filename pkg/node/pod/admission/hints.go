// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump"
)

// Annotations of a namespace or a pod that say which function causes a crash. Their values are
// lists of names, separated by commas or lines, in which * stands for any text. The lists of the
// namespace and the pod both apply.
const (
	// KeyHelpers names the functions that fail because of their callers.
	KeyHelpers = "coredump.example.io/helpers"
	// KeyOwnLibraries names the paths or the file names of libraries that belong to the program.
	KeyOwnLibraries = "coredump.example.io/own-libraries"
)

// nameExamples contains an example for each annotation with a list of names.
var nameExamples = map[string]string{KeyHelpers: "check_*", KeyOwnLibraries: "libshop*", coredump.CollectFilesAnnotation: "hs_err_*"}

// maxNames limits the names in an annotation.
const maxNames = 64

// MaxListBytes limits the length of an annotation. It fits maxNames long names with indentation.
const MaxListBytes = 16 << 10

// validName matches at most 200 printable characters without spaces.
var validName = regexp.MustCompile(`^[!-~]{1,200}$`)

// Names returns a pattern for the valid lists in the annotations with a key, or nil if there is no
// name in them.
func (p *Pod) Names(key string) *regexp.Regexp {
	names := p.names(key, &invalidSettings{})
	if len(names) == 0 {
		return nil
	}
	for i, name := range names {
		names[i] = strings.ReplaceAll(regexp.QuoteMeta(name), `\*`, ".*")
	}
	return regexp.MustCompile("^(?:" + strings.Join(names, "|") + ")$")
}

func (p *Pod) names(key string, invalid *invalidSettings) []string {
	ofNamespace := parseNames(p.NamespaceAnnotations, OnNamespace, key, invalid)
	checkNames(ofNamespace, OnNamespace, key, invalid)
	ofPod := parseNames(p.Annotations, OnPod, key, invalid)
	checkNames(ofPod, OnPod, key, invalid)
	return append(ofNamespace, ofPod...)
}

// FilePatterns returns the patterns of path.Match in the annotation collect-files of a pod, or none
// if the list is invalid. It also returns the problems of the list.
func FilePatterns(annotations map[string]string) ([]string, []InvalidSetting) {
	const key = coredump.CollectFilesAnnotation
	var invalid invalidSettings
	patterns := parseNames(annotations, OnPod, key, &invalid)
	matchesAll := func(pattern string) bool { return strings.Trim(pattern, "*?") == "" }
	if i := slices.IndexFunc(patterns, matchesAll); i >= 0 {
		invalid.add(OnPod, key, "%s: must be a name such as %s, and not only * and ?; ignoring the list", quote(patterns[i]), nameExamples[key])
		return nil, invalid
	}
	matchesNothing := func(pattern string) bool {
		_, err := path.Match(pattern, "")
		return err != nil || strings.ContainsAny(pattern, `/%{;"'`)
	}
	if i := slices.IndexFunc(patterns, matchesNothing); i >= 0 {
		invalid.add(OnPod, key, "%s probably matches nothing: write names such as %s with commas between them, without a directory "+
			"or quotes", quote(patterns[i]), nameExamples[key])
	}
	matchesMost := func(pattern string) bool {
		return matchesAll(strings.ReplaceAll(pattern, ".", "")) && pattern[0] != '.'
	}
	if i := slices.IndexFunc(patterns, matchesMost); i >= 0 {
		invalid.add(OnPod, key, "%s stores and removes even pid files and libraries: write names such as %s", quote(patterns[i]), nameExamples[key])
	}
	if i := slices.IndexFunc(patterns, func(pattern string) bool { return pattern[0] == '!' }); i >= 0 {
		invalid.add(OnPod, key, "%s excludes nothing: the node stores and removes each file that matches any pattern, so list only "+
			"the wanted names", quote(patterns[i]))
	}
	return patterns, invalid
}

// parseNames returns the names in an annotation, or none if it is invalid.
func parseNames(annotations map[string]string, where, key string, invalid *invalidSettings) (names []string) {
	if len(annotations[key]) > MaxListBytes {
		invalid.add(where, key, "must have at most %d bytes; ignoring the list", MaxListBytes)
		return nil
	}
	for name := range strings.FieldsFuncSeq(annotations[key], func(r rune) bool { return r == ',' || r == '\n' }) {
		name = strings.TrimSpace(name)
		switch {
		case name == "":
		case !validName.MatchString(name) || strings.Trim(name, "*") == "":
			invalid.add(where, key, "%s: must be names such as %s with commas between them, each of at most 200 "+
				"ASCII characters without spaces, and not only *; ignoring the list", quote(name), nameExamples[key])
			return nil
		case len(names) == maxNames:
			invalid.add(where, key, "must have at most %d names; ignoring the list", maxNames)
			return nil
		default:
			names = append(names, name)
		}
	}
	return names
}
