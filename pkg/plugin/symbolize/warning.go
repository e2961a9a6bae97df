// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package symbolize

import (
	"fmt"
	"slices"
	"strings"

	"example.io/coredump/pkg/plugin/cli"
)

// failure is a module, a crash or a group without symbols.
type failure struct {
	name string
	// reason is nil if the answer does not depend on these symbols, as is usual for libraries.
	reason error
}

// fail adds a failure to the next warning, unless it is known. The caller holds mu.
func (r *Resolver) fail(f failure) {
	if explained, known := r.explained[f.name]; known {
		if explained || f.reason == nil {
			return
		}
		r.failures = slices.DeleteFunc(r.failures, func(o failure) bool { return o.name == f.name })
	}
	r.explained[f.name] = f.reason != nil
	if f.reason != nil {
		r.failures = slices.Insert(r.failures, 0, f)
	} else {
		r.failures = append(r.failures, f)
	}
}

// Warn writes one line about the symbols that were not found since the last call. Close calls it,
// so only commands that keep running need to.
func (r *Resolver) Warn() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.failures) == 0 {
		return
	}
	const shown = 3
	var names []string
	for _, f := range r.failures[:min(shown, len(r.failures))] {
		names = append(names, f.name)
	}
	line := strings.Join(names, ", ")
	if more := len(r.failures) - shown; more > 0 {
		line += fmt.Sprintf(" and %d more", more)
	}
	if reason := r.failures[0].reason; reason != nil {
		line += ": " + strings.ReplaceAll(reason.Error(), "\n", "; ")
	}
	fmt.Fprintln(r.warnings, "warning: no symbols for "+cli.Line(line))
	r.failures = nil
}
