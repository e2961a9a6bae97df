// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"debug/elf"
	"slices"

	"example.io/coredump/pkg/stacktrace"
)

// buildIDs returns the build IDs for the report.
func buildIDs(p *stacktrace.Process, files []stacktrace.File) []string {
	ids := make([]string, len(files))
	for i, f := range files {
		if m := p.Module(f.Address); m != nil && m.Content == f.Content {
			ids[i] = m.BuildID
		}
	}
	return ids
}

// withoutID returns Report.WithoutID for a report that has its stacks. Nodes store these files, so
// the result must not contain data files, such as models and databases.
func withoutID(p *stacktrace.Process, files []stacktrace.File, r *stacktrace.Report) (found []stacktrace.CodeFile) {
	for _, listed := range r.ModulesByImportance() {
		m := p.Module(listed.Start)
		if m == nil || m.BuildID != "" || !hasMappedCode(p, m) {
			continue
		}
		if i := slices.IndexFunc(files, func(f stacktrace.File) bool { return f.Content == m.Content }); i >= 0 {
			executable := listed.Path == r.Crash.Executable
			found = append(found, stacktrace.CodeFile{Index: i, Start: listed.Start, Executable: executable})
		}
	}
	return found
}

// hasMappedCode reports whether a module has its ELF file, and the process could execute its code.
func hasMappedCode(p *stacktrace.Process, m *stacktrace.Module) bool {
	return m.File != nil && slices.ContainsFunc(m.File.Progs, func(s *elf.Prog) bool {
		return s.Type == elf.PT_LOAD && s.Flags&elf.PF_X != 0 && p.Executable(m.Bias+s.Vaddr)
	})
}
