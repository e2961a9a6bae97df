// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"os"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/test/required"
)

const smaps = `1000-3000 rw-p 00000000 00:00 0                          [heap]
Size:                  8 kB
Rss:                   4 kB
Swap:                  4 kB
ProtectionKey:         3
VmFlags: rd wr mr mw me ac 
3000-4000 rw-s 00002000 00:01 0                          /SYSV00000000 (deleted)
VmFlags: rd wr sh mr mw me ms 
4000-5000 r--p 00000000 fe:00 7                          /a name/VmFlags: io
VmFlags: rd 
5000-6000 rw-p 00000000 00:2a 7                          /volume/file
VmFlags: rd wr 
6000-7000 r-xp 00000000 00:00 0                          [vdso]
VmFlags: rd ex mr mw me de 
7000-8000 rw-s 00000000 00:05 9                          /dev/card
VmFlags: rd wr pf 
200000-400000 rw-p 00000000 00:0f 9                      /anon_hugepage (deleted)
Private_Hugetlb:    2048 kB
VmFlags: rd wr de ht 
400000-600000 rw-p 00000000 00:30 9                      /hugepages/file
VmFlags: rd wr de ht 
600000-601000 rw-p 00000000 00:00 0 
Rss:                   4 kB
`

// The last mapping is incomplete, as if the process had ended.
func TestMappingsHaveTheirKindsAndSizes(t *testing.T) {
	all, err := parseSmaps(strings.NewReader(smaps), fileKinds{"0:1": heldcore.SharedMemory, "254:0": heldcore.Local})
	required.NoError(t, err)
	got := heldMappings(all)
	want := []heldcore.Mapping{
		{Start: 0x1000, End: 0x3000, Resident: 8192, Key: 3, Kind: heldcore.Anonymous},
		{Start: 0x3000, End: 0x4000, Offset: 0x2000, Kind: heldcore.SharedMemory},
		{Start: 0x4000, End: 0x5000, Kind: heldcore.Local},
		{Start: 0x5000, End: 0x6000, Kind: heldcore.Remote},
		{Start: 0x6000, End: 0x7000, Kind: heldcore.Local},
		{Start: 0x7000, End: 0x8000, Kind: heldcore.Hidden},
		{Start: 0x200000, End: 0x400000, Resident: 2 << 20, Kind: heldcore.Anonymous},
		{Start: 0x400000, End: 0x600000, Kind: heldcore.HugeFile},
	}
	if !slices.Equal(got, want) {
		t.Errorf("parseSmaps returns\n%x, want\n%x", got, want)
	}
}

func FuzzSmaps(f *testing.F) {
	own, err := os.ReadFile("/proc/self/smaps")
	must(f, err)
	f.Add(string(own))
	f.Add(smaps)
	f.Fuzz(func(t *testing.T, text string) {
		all, _ := parseSmaps(strings.NewReader(text), nil) // a line can be too long
		if got, most := len(all), strings.Count(text, "VmFlags:"); got > most {
			t.Errorf("parseSmaps returns %d mappings, want at most the %d complete ones", got, most)
		}
	})
}

func TestLineThatIsTooLongIsAnError(t *testing.T) {
	long := "7f0000000000-7f0000001000 r--p 00000000 fe:00 17 /" + strings.Repeat("a/", maxLine) + "\nVmFlags: rd\n"
	if all, err := parseSmaps(strings.NewReader(long+smaps), nil); err == nil {
		t.Errorf("parseSmaps returns %d mappings, want an error", len(all))
	}
}
