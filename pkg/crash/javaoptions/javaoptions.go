// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package javaoptions reads the options of a JVM from the spec of its container.
//
// The JVM reads JAVA_TOOL_OPTIONS, JDK_JAVA_OPTIONS, its arguments before the main class, and
// _JAVA_OPTIONS, in this order. The last option wins. The package assumes that the image sets no
// heap limit in these variables, and that Java is newer than 8, which ignores JDK_JAVA_OPTIONS.
package javaoptions

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const (
	// ExitOnError ends a JVM at its first OutOfMemoryError, with ExitCode.
	ExitOnError = "-XX:+ExitOnOutOfMemoryError"
	// ExitCode is the exit code of ExitOnError.
	ExitCode = 3
)

// ExitsOnError reports whether the spec of a container has ExitOnError. Any variable counts,
// because scripts pass their own variables to java.
func ExitsOnError(c *corev1.Container) bool {
	has := func(text string) bool { return strings.Contains(text, ExitOnError) }
	inVariable := slices.ContainsFunc(c.Env, func(v corev1.EnvVar) bool { return has(v.Value) })
	return inVariable || slices.ContainsFunc(slices.Concat(c.Command, c.Args), has)
}

// Limit is a heap limit. The zero value means that it is unknown.
type Limit struct {
	Bytes int64 `json:"bytes"`
	// Uncertain is true if options that the spec does not show can override it.
	Uncertain bool `json:"uncertain,omitempty"`
}

// heapOption matches -Xmx and its synonyms.
var heapOption = regexp.MustCompile(`^(?:-X?mx|-XX:MaxHeapSize=)(.*)`)

// HeapLimit returns the last -Xmx that the JVM of a container reads.
func HeapLimit(c *corev1.Container) (limit Limit) {
	for _, s := range []source{
		variable(c, "JAVA_TOOL_OPTIONS"), variable(c, "JDK_JAVA_OPTIONS"), arguments(c), variable(c, "_JAVA_OPTIONS"),
	} {
		for _, option := range s.options {
			if m := heapOption.FindStringSubmatch(option); m != nil {
				limit = Limit{Bytes: parseSize(m[1])}
			}
		}
		if limit.Bytes > 0 && !s.isComplete() {
			limit.Uncertain = true
		}
	}
	return limit
}

// parseSize returns the bytes of a size such as 48m, or 0 unless it is decimal and below 1 PiB.
func parseSize(text string) int64 {
	const maxBits = 50
	shift := 0
	if i := len(text) - 1; i > 0 && strings.Contains("kKmMgGtT", text[i:]) {
		shift = 10 * (1 + strings.Index("kmgt", strings.ToLower(text[i:])))
		text = text[:i]
	}
	n, err := strconv.ParseUint(text, 10, maxBits-shift)
	if err != nil {
		return 0
	}
	return int64(n) << shift
}
