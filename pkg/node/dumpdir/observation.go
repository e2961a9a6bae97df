// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import "time"

const (
	// maxFiles is the maximum number of files of which the observations are kept. Without a
	// previous observation, a file with a writer counts as new.
	maxFiles = 16384
	// unknownWriterFactor extends the settle time if it is unknown whether the file has a writer.
	unknownWriterFactor = 6
	// maxSettle is the settle time of a file that has a writer. It also limits the settle time of a
	// file that changes during its uploads.
	maxSettle = time.Hour
)

// observation describes a file that may be unfinished.
type observation struct {
	state state
	// complete is true if a core has the size in its ELF header, or a heap dump has its end. It is
	// false if that is unknown, as for the compressed files of the dump directory.
	complete bool
	writer   writer
	// since is the time at which the file was first seen in this state.
	since time.Time
	// offered is true if the file was offered for upload in this state.
	offered bool
	// aborted is the number of times that the file changed after it was offered.
	aborted int
}

// follow adds the history of the file in its previous observation, which can be nil.
func (o *observation) follow(previous *observation) {
	switch {
	case previous == nil:
		return
	case previous.state == o.state:
		o.since = previous.since
		o.offered = previous.offered
	case previous.offered:
		o.aborted++
	}
	o.aborted += previous.aborted
}

// unchangedFor returns the time since the last change of the file. If the file has no writer, it
// considers the change time from the kernel, so that files from before the start do not wait again.
// Otherwise, a file that is being written would look old after the clock was set forward.
func (o observation) unchangedFor(now time.Time) time.Duration {
	since := o.since
	if changed := o.state.changed(); o.writer == writerNone && changed.Before(since) {
		since = changed
	}
	return now.Sub(since)
}

// timeUntilFinished returns the time after which the file counts as finished if it does not change.
// The file is finished if the result is 0 or less.
//
//   - A complete file without a writer is finished, because cores are written from front to back.
//   - A file that is incomplete or compressed, without a writer, must be unchanged for settle.
//   - A file with a writer must be unchanged for an hour. This is enough for a slow writer, and a
//     tenant cannot keep the file on the node forever by holding it open.
//   - If it is unknown whether the file has a writer, an incomplete file must be unchanged for six
//     times settle.
//   - Each change after the file was offered doubles the time.
func (o observation) timeUntilFinished(now time.Time, settle time.Duration) time.Duration {
	switch {
	case o.writer == writerOpen:
		settle = max(settle, maxSettle)
	case o.writer == writerUnknown && !o.complete:
		settle *= unknownWriterFactor
	case o.complete && o.aborted == 0:
		return 0
	}
	return min(settle<<min(o.aborted, 16), max(maxSettle, settle)) - o.unchangedFor(now)
}
