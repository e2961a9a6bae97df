// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/atomicfile"
)

const (
	// historyDir is the directory in the spool with the history of each pod. Older node handlers
	// ignore it.
	historyDir = "volumes"
	// maxRecent is the number of dumps that a history keeps even if they have left the volume.
	maxRecent = 64
)

// history lists the finished dumps of one volume, with what became of them. It shows what each run
// of the container has written, and survives a restart of the node handler as JSON. Only one
// goroutine uses it.
type history struct {
	file    string
	unsaved bool
	// Since is the time after which no dump is missing in Dumps.
	Since time.Time `json:"since"`
	// Dumps are sorted by their time.
	Dumps []pastDump `json:"dumps"`
}

// pastDump is one version of a file. Its first fields are those of dumpdir.VolumeFile.
type pastDump struct {
	Version string              `json:"version"`
	Format  v1alpha1.DumpFormat `json:"format,omitempty"`
	Time    time.Time           `json:"time"`
	// Run is the run that has written the file, or zero if that is unknown.
	Run identity.RunStart `json:"run,omitzero"`
	// Refused is the reason of the last refusal, or "" if the dump is new or was collected.
	Refused spool.Reason `json:"refused,omitempty"`
	// Replaceable is true if a limit of the workload itself has refused the dump, and no other
	// container can have written it.
	Replaceable bool `json:"replaceable,omitempty"`
}

// loadHistory reads a history. If the file is missing or damaged, the history begins at since.
func loadHistory(file string, since time.Time) *history {
	h := &history{file: file}
	if data, err := os.ReadFile(file); err != nil || json.Unmarshal(data, h) != nil {
		return &history{file: file, Since: since}
	}
	return h
}

// find returns the dump with a version, or nil. The result is valid until the next add.
func (h *history) find(version string) *pastDump {
	if i := slices.IndexFunc(h.Dumps, func(d pastDump) bool { return d.Version == version }); i >= 0 {
		return &h.Dumps[i]
	}
	return nil
}

// update replaces a dump, and saves the history. After an error, the change is still kept in
// memory.
func (h *history) update(d pastDump) error {
	if old := h.find(d.Version); old != nil && *old != d {
		*old = d
		h.unsaved = true
	}
	if !h.unsaved {
		return nil
	}
	data, err := json.Marshal(h)
	if err == nil {
		err = errors.Join(os.MkdirAll(filepath.Dir(h.file), 0o700), atomicfile.WriteUnsynced(h.file, bytes.NewReader(data), 0o600))
	}
	if err != nil {
		return fmt.Errorf("save the list of dumps in a volume: %w", err)
	}
	h.unsaved = false
	return nil
}

// add adds a dump. It forgets the dumps before the recent ones, unless they are still in the
// volume.
func (h *history) add(d pastDump, inVolume func(version string) bool) {
	h.unsaved = true
	h.Dumps = append(h.Dumps, d)
	slices.SortStableFunc(h.Dumps, func(a, b pastDump) int { return a.Time.Compare(b.Time) })
	recent := h.last(maxRecent)
	var kept []pastDump
	for _, old := range h.Dumps[:len(h.Dumps)-len(recent)] {
		if inVolume(old.Version) {
			kept = append(kept, old)
		} else if old.Time.After(h.Since) {
			h.Since = old.Time
		}
	}
	h.Dumps = append(kept, recent...)
}

// last returns up to n of the newest dumps, oldest first.
func (h *history) last(n int) []pastDump { return h.Dumps[max(len(h.Dumps)-n, 0):] }

// isOnly reports whether a dump is known to be the only one of its format from the start of its run
// until a time.
func (h *history) isOnly(d pastDump, until time.Time) bool {
	return d.Run.Started.After(h.Since) && !slices.ContainsFunc(h.Dumps, func(other pastDump) bool {
		inRun := !other.Time.Before(d.Run.Started) && !other.Time.After(until)
		return inRun && other.Format == d.Format && other.Version != d.Version
	})
}

// location returns the crash location of a dump for the limit for repeats, or "" if that limit does
// not apply. It applies to the first heap dump of each run after a restart. Further dumps of a run
// are probably requests of a user, and the stack of a core is not known yet.
func (h *history) location(d pastDump) string {
	if d.Run.Restarted && h.isOnly(d, d.Time) {
		return string(d.Format)
	}
	return ""
}

// isSurplus reports whether a refused dump must leave its volume, because the refused dump of a
// later run waits there in its place. The rule is in docs/reference/volumes.md.
func (h *history) isSurplus(d pastDump, v *dumpdir.Volume) bool {
	if !d.Replaceable || !v.Has(d.Version) {
		return false
	}
	later := slices.DeleteFunc(slices.Clone(h.last(maxRecent)), func(other pastDump) bool {
		return other.Format != d.Format || other.Run.ID == d.Run.ID || !other.Run.Started.After(d.Time)
	})
	waits := func(other pastDump) bool { return other.Refused.RetryAfter() > 0 && v.Has(other.Version) }
	if !slices.ContainsFunc(later, waits) {
		return false
	}
	ended := later[0].Run.Started
	return v.HandledUntil(ended) && h.isOnly(d, ended)
}
