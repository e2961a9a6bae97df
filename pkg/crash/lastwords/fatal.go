// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"regexp"
	"slices"
	"strings"
)

// markers are the parts of fatal errors in lower case. Each has a character that the names of
// functions lack, so that the frames of a stack trace do not match. A list is much faster than a
// regular expression, which matters on the node.
var markers = []string{
	// levels of loggers, and the errors of Go, Node.js, Java, Python, PHP and PostgreSQL
	"fatal:", "fatal error", "fatal python error", " fatal ", "[fatal]", `:"fatal"`, `: "fatal"`, "=fatal ",
	"panic:", " panic ", "[panic]", `:"panic"`, "=panic ", "panicked at", "[signal sig", "[bug]", " bug: ",
	// assertions; Redis prints the condition and the panic on lines of their own
	"assertion ", "assertion:", "assert failed", "check failed", "' is not true", "guru meditation", "internal error:",
	// exceptions
	"terminate called", "terminating due to", "what():", "unhandled exception", "uncaught exception", "pure virtual method",
	// memory
	"stack overflow", "overflowed its stack", "stack exceeds", "out of memory", "outofmemoryerror", "memory allocation of",
	// checks of glibc, and sanitizers
	"free(): ", "alloc(): ", "double free", "corrupted size", "corrupted double-linked", "invalid pointer", " detected ***", "sanitizer: ",
	// handlers of signals
	"crashed by signal", "segmentation fault", "fatal signal", "sigabrt: ", "sigsegv: ", "about to kill the process",
	// the thread for which the watchdog of HAProxy ends the process
	" stuck=1 ",
}

// glogFatal matches the beginning of a line of glog and klog with the level FATAL.
var glogFatal = regexp.MustCompile(`^F\d{4,8} \d\d:`)

// fatal reports whether the line looks like a fatal error.
func (l line) fatal() bool {
	text := " " + strings.ToLower(strings.ReplaceAll(l.text(), "\t", " "))
	return glogFatal.Match(l.content) || slices.ContainsFunc(markers, func(m string) bool { return strings.Contains(text, m) })
}
