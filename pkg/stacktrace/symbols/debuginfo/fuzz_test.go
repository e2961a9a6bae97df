// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfo

import (
	"bytes"
	"debug/elf"
	"iter"
	"slices"
	"testing"

	"example.io/coredump/pkg/stacktrace/stacktest"
)

// FuzzLookup damages the debug information of a small program.
func FuzzLookup(f *testing.F) {
	names := []string{
		".debug_info", ".debug_abbrev", ".debug_line", ".debug_aranges", ".debug_ranges", ".debug_rnglists",
		".debug_addr", ".debug_str", ".debug_line_str", ".debug_str_offsets",
	}
	const source = `
namespace shop {
inline int add(int x, volatile int *y) { for (int i = 0; i < x; i++) if (*y > i) { int z = *y; *y = z + i; } return x; }
struct Cart { int total(int x) { return add(x, &sum) + add(sum, &x); } volatile int sum; };
}
extern "C" __attribute__((section(".text.start"))) void _start() { shop::Cart c; c.sum = 1; c.total(c.sum); for (;;); }`
	var addresses []uint64
	for _, version := range []string{"-gdwarf-4", "-gdwarf-5", "-gsplit-dwarf"} {
		program := stacktest.Module(f, stacktest.Compile(f, "small.cc", source, "-O2", "-static", "-nostdlib", "-g", version)).File
		text := program.Section(".text")
		for i := range text.Size {
			addresses = append(addresses, text.Addr+i)
		}
		content := make([][]byte, len(names))
		for i, name := range names {
			if s := program.Section(name); s != nil {
				content[i], _ = s.Data()
			}
		}
		f.Add(content[0], content[1], content[2], content[3], content[4], content[5], content[6], content[7], content[8], content[9])
	}
	f.Fuzz(func(t *testing.T, info, abbrev, line, aranges, ranges, rnglists, addr, str, lineStr, strOffsets []byte) {
		damaged := &elf.File{}
		for i, b := range [][]byte{info, abbrev, line, aranges, ranges, rnglists, addr, str, lineStr, strOffsets} {
			damaged.Sections = append(damaged.Sections, &elf.Section{
				Name: names[i], FileSize: uint64(len(b)), ReaderAt: bytes.NewReader(b),
			})
		}
		for _, s := range damaged.Sections {
			split := *s
			split.Name += ".dwo"
			if s.Name == ".debug_aranges" {
				split.Name = ".debug_cu_index"
			}
			damaged.Sections = append(damaged.Sections, &split)
		}
		Lookup(damaged, damaged, func(string) iter.Seq[*elf.File] { return slices.Values([]*elf.File{damaged}) }, addresses)
	})
}
