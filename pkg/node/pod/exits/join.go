// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"fmt"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/podexit"
)

// Join says that an exit and a core file are one crash, which has been reported. It has all that a
// later node handler needs to finish that crash.
type Join struct {
	// FileID identifies the file on the node, and DumpID its dump in the store.
	FileID string `json:"fileID"`
	DumpID string `json:"dumpID"`
	// Record is the record of the core before its upload. It must not change.
	Record *v1alpha1.CoreDump `json:"record"`
	// Verdict is the final verdict about the exit.
	Verdict podexit.Verdict `json:"verdict"`
}

// hasDamagedJoin reports whether a saved exit is joined, but lacks a part of its crash.
func (e *Exit) hasDamagedJoin() bool {
	if e.Join == nil {
		return false
	}
	return e.Join.Record == nil || e.Status == nil || e.Log == nil
}

// Join marks an exit as joined, and tries to save it at once. Only its Attempt may call Join.
//
// A joined exit waits as long as the store is unavailable, so it does not count for maxPending.
// Instead, Join returns an error if the namespace already has that many joined exits.
func (w *Watcher) Join(e *Exit, j Join) error {
	if w.joinsByNamespace()[e.Namespace] >= maxPending {
		return fmt.Errorf("%d exits of the namespace already wait for the upload of their cores", maxPending)
	}
	e.Join = &j
	w.joins.Store(j.FileID, e.Namespace)
	_ = w.keep(&pending{Exit: e}) // each attempt tries again
	return nil
}

// IsJoined reports whether an unfinished exit is joined with the file that has an ID on the node.
// It knows the saved exits from the beginning of Run on.
func (w *Watcher) IsJoined(file string) bool {
	_, joined := w.joins.Load(file)
	return joined
}

// joinsByNamespace returns the number of joined exits in each namespace.
func (w *Watcher) joinsByNamespace() map[string]int {
	counts := map[string]int{}
	for _, namespace := range w.joins.Range {
		counts[namespace.(string)]++
	}
	return counts
}
