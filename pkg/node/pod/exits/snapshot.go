// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import "time"

// Snapshot describes a snapshot of a container for the record of its exit.
type Snapshot struct {
	// Name is that of its PodCrash. Hang and HangTitle are those of its summary.
	Name      string    `json:"name"`
	Time      time.Time `json:"time"`
	Hang      string    `json:"hang,omitempty"`
	HangTitle string    `json:"hangTitle,omitempty"`
	// Location is the hang or the function of the program that lists show for it, or "".
	Location string `json:"location,omitempty"`
}

// AddSnapshot saves a snapshot of a container, unless it has a later one. After an error, the
// snapshot is still kept in memory.
func (l *Ledger) AddSnapshot(id string, s Snapshot) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := l.note(id); s != n.Snapshot && !s.Time.Before(n.Snapshot.Time) {
		n.Snapshot = s
		l.unsaved = true
	}
	return l.save()
}

// LastSnapshot returns the latest snapshot that AddSnapshot has saved for a container, or zero.
func (l *Ledger) LastSnapshot(id string) Snapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.note(id).Snapshot
}
