// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bufio"
	"bytes"
	"io"
	"strconv"
	"strings"

	"example.io/coredump/pkg/node/capture/heldcore"
)

// maxMappings limits the mappings that are read: twice the default of vm.max_map_count.
const maxMappings = 1 << 17

// fileKinds contains the kinds of the mappings of files by their device. Others are Remote.
type fileKinds map[string]heldcore.Kind

// parseSmaps returns the mappings in /proc/<pid>/smaps; see proc_pid_smaps(5). Each has a line as
// in maps, then lines with sizes and the protection key, and its flags last. It stops at a line in
// another format. If it cannot read a line, it returns the error with the mappings before it.
func parseSmaps(smaps io.Reader, kinds fileKinds) (all []Mapping, _ error) {
	var described mapping
	var m Mapping
	lines := bufio.NewScanner(smaps)
	lines.Buffer(make([]byte, maxLine), maxLine)
	for lines.Scan() && len(all) < maxMappings {
		name, value, _ := bytes.Cut(lines.Bytes(), []byte(" "))
		switch string(name) {
		case "Rss:", "Swap:", "Shared_Hugetlb:", "Private_Hugetlb:":
			kib, err := strconv.ParseUint(string(bytes.Trim(value, " kB")), 10, 53)
			if m.Resident += kib << 10; err != nil {
				return all, nil
			}
			m.Written = m.Written || string(name) == "Swap:" && kib > 0
		case "Anonymous:":
			m.Written = string(bytes.Trim(value, " kB")) != "0"
		case "ProtectionKey:":
			key, err := strconv.ParseUint(string(bytes.TrimSpace(value)), 10, 8)
			if m.Key = int(key); err != nil {
				return all, nil
			}
		case "VmFlags:":
			m.flags = string(value)
			m.Kind = kinds.of(described, m.Has)
			// A running process can change a mapping between two reads. The kernel then lists it
			// again.
			for len(all) > 0 && all[len(all)-1].End > m.Start {
				all = all[:len(all)-1]
			}
			all = append(all, m)
		default:
			if bytes.HasSuffix(name, []byte(":")) {
				continue
			}
			var ok bool
			if described, ok = parseMapping(lines.Text()); !ok {
				return all, nil
			}
			m = Mapping{Start: described.start, End: described.end, Offset: described.offset, Path: described.path}
		}
	}
	return all, lines.Err()
}

// of returns the kind of a mapping with the flags that has reports.
func (kinds fileKinds) of(m mapping, has func(flag string) bool) heldcore.Kind {
	private := strings.HasSuffix(m.permissions, "p")
	switch {
	case has("pf"), has("io"), m.path == "[vsyscall]", m.path == "[vvar]":
		return heldcore.Hidden
	case has("ht"):
		if private && m.path == "/anon_hugepage (deleted)" {
			return heldcore.Anonymous
		}
		return heldcore.HugeFile
	case m.device == "0:0" && has("de"): // the kernel provides the pages, as for the vDSO
		return heldcore.Local
	case m.device == "0:0", private && m.path == "/dev/zero":
		return heldcore.Anonymous
	}
	if kind, ok := kinds[m.device]; ok {
		return kind
	}
	return heldcore.Remote
}
