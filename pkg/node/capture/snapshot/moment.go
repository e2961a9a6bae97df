// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"example.io/coredump/pkg/node/capture/process"
)

// moment is the state of the process in one stop, except for the content of its memory.
type moment struct {
	time     time.Time
	threads  []*thread // the main thread is the first
	auxv     []byte
	mappings []process.Mapping
	regions  []region
	// current is true if the mappings were read within the stop. Otherwise they are a little older.
	current bool
	notes   []byte
}

// maxSmall is the used memory in bytes up to which the mappings are read within a stop, which takes
// up to 25 ms for each GiB. To compare more memory would also take longer than maxStop. Tests
// lower it.
var maxSmall int64 = 4 << 30

// observe stops the process for at most limit, reads its state, and calls f. The context of f ends
// before the process continues, so what f has read before that is from the stop. observe also
// returns the duration of the stop.
func (s *Snapshot) observe(ctx context.Context, limit time.Duration, f func(context.Context, *moment)) (*moment, time.Duration, error) {
	m := &moment{}
	addresses := s.addresses()
	begin := time.Now()
	if err := cmp.Or(s.checkDumpable(), s.readMappings(m)); err != nil {
		return nil, 0, s.explain(err)
	}
	small := m.used() <= maxSmall && time.Since(begin) < maxStop/3 // many mappings also take time
	pause, err := whileStopped(ctx, s.process, limit, func(stop context.Context, threads []*thread) error {
		m.time = time.Now()
		m.threads = threads
		// The stack traces need only the addresses of the mappings.
		needed := s.first != nil || !bytes.Equal(addresses, s.addresses())
		if needed && (small || limit > maxStop) {
			if err := s.readMappings(m); err != nil {
				return err
			}
			m.current = stop.Err() == nil
		}
		if err := s.describe(m); err != nil {
			return err
		}
		f(stop, m)
		return nil
	})
	return m, pause, s.explain(err)
}

// addresses returns /proc/PID/maps, which is much faster to read than smaps. observe uses it to
// detect changes of the mappings.
func (s *Snapshot) addresses() []byte {
	maps, _ := s.process.Read("maps", 4<<20) // readMappings returns the errors
	return maps
}

func (s *Snapshot) readMappings(m *moment) (err error) {
	if m.mappings, err = s.process.Mappings(); err != nil {
		return err
	}
	m.regions, err = s.selectRegions(m.mappings)
	return err
}

// describe adds the auxiliary vector and the notes to a moment, and removes its protected regions.
// It must be called during the stop.
func (s *Snapshot) describe(m *moment) (err error) {
	if err := s.checkDumpable(); err != nil {
		return err
	}
	if m.auxv, err = s.process.Read("auxv", 4096); err != nil {
		return fmt.Errorf("read the auxiliary vector: %w", err)
	}
	m.notes = m.encodeNotes(s.process)
	if err := m.omitProtected(); err != nil {
		return err
	}
	// The files of a process that ends are empty or short, without an error. After execve(2), they
	// describe another program.
	if !s.hasMemory() || s.first != nil && !bytes.Equal(m.auxv, s.first.auxv) {
		return ErrGone
	}
	return nil
}

// checkDumpable returns ErrNoCore unless the user of the process may read its memory.
func (s *Snapshot) checkDumpable() error {
	dumpable, err := s.process.Dumpable()
	if err == nil && !dumpable { // a thread without memory looks the same; see isFromEndedThread
		if _, err = s.readFilter(); err == nil {
			dumpable, err = s.process.Dumpable()
		}
	}
	if err == nil && !dumpable {
		return fmt.Errorf("%w: the process forbids it (PR_SET_DUMPABLE), has changed its user, or runs a setuid program", ErrNoCore)
	}
	return err
}

// used returns the number of bytes of the regions that are in memory or in the swap space.
func (m *moment) used() (sum int64) {
	for _, r := range m.regions {
		sum += r.used()
	}
	return sum
}

// smallestFirst returns the regions that must be read. Small ones come first, such as stacks and
// the data of libraries, so that a cut core has them.
func (m *moment) smallestFirst() []region {
	regions := slices.DeleteFunc(slices.Clone(m.regions), region.unused)
	slices.SortStableFunc(regions, func(a, b region) int { return cmp.Compare(a.used(), b.used()) })
	return regions
}
