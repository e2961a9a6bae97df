// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
)

// SnapshotNotes returns a sentence for each way in which the core of a snapshot differs from that
// of a crash. status is nil for crashes, and for the snapshots of release 21d51f4, which do not
// differ.
func SnapshotNotes(status *v1alpha1.SnapshotStatus) (notes []string) {
	if status == nil {
		return nil
	}
	if after := Milliseconds(status.AfterStacksMilliseconds); after != "" {
		notes = append(notes, "The core is from "+after+" after the stack traces of the snapshot.")
	}
	if status.OnlyPrivateExact {
		notes = append(notes, "The core is not exact: only its private memory is from one moment.",
			"Other processes changed its shared memory during the snapshot.")
	} else if !status.Exact {
		notes = append(notes, "The core is not exact: its memory is from different moments.",
			"For an exact core, run kubectl coredump snapshot with --exact, which stops the process longer.")
	}
	return notes
}

// Milliseconds returns a duration of a record in short form, or "" if it is unknown.
func Milliseconds(n int64) string {
	d := time.Duration(n) * time.Millisecond
	switch {
	case d <= 0:
		return ""
	case d < time.Second:
		return d.String()
	}
	return d.Round(100 * time.Millisecond).String()
}

// WarnAboutCore prints what users must know before they rely on a stored core.
func (s *Session) WarnAboutCore(status *v1alpha1.CoreDumpStatus) {
	if status.Truncated {
		fmt.Fprintln(s.App.ErrOut, "warning: a part of the memory is missing"+cli.Enclose(", because ", cli.Line(status.TruncatedReason), ""))
	}
	for _, note := range SnapshotNotes(status.Snapshot) {
		fmt.Fprintln(s.App.ErrOut, note)
	}
}
