// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/symbols"
)

// dotNet returns stacktrace.Report.DotNet. A single-file program exports a symbol for debuggers,
// and one that was compiled ahead of time has a section for its code. strip(1) keeps both.
func dotNet(p *stacktrace.Process, executable string) string {
	for _, m := range p.Modules {
		if m.Path != executable || m.File == nil {
			continue
		}
		exported, _ := symbols.Values(m, "DotNetRuntimeInfo") // fails only without the file
		if len(exported) > 0 || m.File.Section("__managedcode") != nil {
			return m.Path
		}
	}
	return ""
}
