// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"fmt"
	"strconv"
	"strings"

	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/node/capture/process"
)

// filter is the content of /proc/PID/coredump_filter; see core(5).
type filter uint64

const (
	anonymousPrivate filter = 1 << iota
	anonymousShared
	filePrivate
	fileShared
	elfHeaders
	hugePrivate
	hugeShared
)

// readFilter returns the filter of the process, or ErrGone if its thread no longer has any memory.
func (s *Snapshot) readFilter() (filter, error) {
	text, err := s.process.Read("coredump_filter", 32)
	if err != nil {
		return 0, fmt.Errorf("read coredump_filter: %w", err)
	}
	if len(text) == 0 {
		return 0, ErrGone
	}
	f, err := strconv.ParseUint(strings.TrimSpace(string(text)), 16, 64)
	if err != nil {
		return 0, fmt.Errorf("read coredump_filter: %w", err)
	}
	return filter(f), nil
}

// classify returns the bits of the filter that select a mapping, as vma_dump_size in fs/coredump.c
// does. No bit selects memory with MADV_DONTDUMP, or that of a device.
func (s *Snapshot) classify(m *process.Mapping) filter {
	switch {
	case m.Has("dd"), m.Kind == heldcore.Hidden:
		return 0
	case m.Has("ht") && m.Has("sh"):
		return hugeShared
	case m.Has("ht"):
		return hugePrivate
	case m.Kind == heldcore.Anonymous && m.Resident == 0 && !m.Has("rd"): // only reserved
		return 0
	case m.Kind == heldcore.Anonymous:
		return anonymousPrivate
	}
	switch regular, linked := s.process.StatMapping(m); {
	case !regular:
		return 0
	case m.Has("sh") && linked:
		return fileShared
	case m.Has("sh"):
		return anonymousShared
	case m.Written:
		return anonymousPrivate | filePrivate
	}
	return filePrivate
}
