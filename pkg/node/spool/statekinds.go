// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import "strings"

// These are all kinds of state that outlive the node handler, with the packages that use them. A
// new kind needs only a row. Released versions read the same names, and ignore unknown ones.
var (
	Pods         = kind("pods.json", large, synced)         // present and deleted pods (identity)
	DumpCounts   = kind("judge.json", large, synced)        // dumps in this hour (admission)
	FileCounts   = kind("file-counts.json", large, synced)  // the same for KindFile (admission)
	FailedCounts = kind("failed-runs.json", large, synced)  // second count of files (admission)
	ExitLedger   = kind("exits.json", large, synced)        // exits that are recorded (exits)
	WaitingExits = kind("exits/", large, unsynced)          // exits not yet recorded (exits)
	Records      = kind("records/", large, synced)          // records to upload (crashrecord)
	Volumes      = kind("volumes/", large, unsynced)        // last dumps of each emptyDir (collect)
	Copies       = kind("copies.json", small, unsynced)     // pods that request copies (podcopy)
	Snapshots    = kind("snapshots/", small, unsynced)      // last requests (snapshotrequest)
	KernelLog    = kind("kernel-log.json", small, unsynced) // position in that log (corepipe)
)

// The limits of a file in bytes.
const (
	// small is for the files that corepipe reads, because it has little memory.
	small = 2 << 20
	// large is enough for the pods of a node. The deleted ones alone can have 8 MiB.
	large = 64 << 20
)

// After a power failure, a synced file has its old or its new content. Others can be empty.
const (
	synced   = true
	unsynced = false
)

// StateKind describes a JSON file that belongs to no entry. If the name ends with a slash, it
// describes a directory of such files.
type StateKind struct {
	name     string
	maxBytes int64
	synced   bool
}

// stateKinds contains the rows of the table above.
var stateKinds []StateKind

// kind adds a row to stateKinds, and returns it.
func kind(name string, maxBytes int64, synced bool) StateKind {
	k := StateKind{name, maxBytes, synced}
	stateKinds = append(stateKinds, k)
	return k
}

func (k StateKind) isDir() bool { return strings.HasSuffix(k.name, "/") }
