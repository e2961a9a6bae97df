// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"fmt"

	"github.com/go-logr/logr"
	"golang.org/x/sys/unix"
	"golang.org/x/time/rate"
	"k8s.io/utils/lru"

	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/linux/corename"
)

// IgnoreReason is the reason for ignoring a file. It is a label value of metrics.
type IgnoreReason string

// Reasons for ignoring a file.
const (
	IgnoredSymlink   IgnoreReason = "symlink"
	IgnoredHardLink  IgnoreReason = "hard-link"
	IgnoredFIFO      IgnoreReason = "fifo"
	IgnoredSocket    IgnoreReason = "socket"
	IgnoredDevice    IgnoreReason = "device"
	IgnoredDirectory IgnoreReason = "directory"
	IgnoredMount     IgnoreReason = "other-file-system"
	ignoredName      IgnoreReason = "ignored" // the name is not the name of a core file
	ignoredContent   IgnoreReason = "not-a-core"
	ignoredCopy      IgnoreReason = "copy"
)

var ignoreReasons = []IgnoreReason{
	ignoredName, ignoredContent, ignoredCopy,
	IgnoredSymlink, IgnoredHardLink, IgnoredFIFO, IgnoredSocket, IgnoredDevice, IgnoredDirectory, IgnoredMount,
}

// IgnoredError describes a file that is never uploaded. The file is left unchanged.
type IgnoredError struct {
	Path   string
	Reason IgnoreReason
}

func (e *IgnoredError) Error() string { return fmt.Sprintf("%q is ignored: %s", e.Path, e.Reason) }

// ignoreReason returns the reason for ignoring the file, or "".
func ignoreReason(st *unix.Stat_t) IgnoreReason {
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		if st.Nlink != 1 {
			return IgnoredHardLink // may be a file of another tenant
		}
		return ""
	case unix.S_IFLNK:
		return IgnoredSymlink
	case unix.S_IFIFO:
		return IgnoredFIFO
	case unix.S_IFSOCK:
		return IgnoredSocket
	case unix.S_IFDIR:
		return IgnoredDirectory
	}
	return IgnoredDevice
}

const (
	// maxProblems is the maximum number of files for which a problemLog prevents duplicates.
	maxProblems = 8192
	// logsPerSecond and logsBurst limit the log lines, because tenants can create any number of
	// files.
	logsPerSecond, logsBurst = 1, 30
)

// problemLog counts and logs each problem with a file once, although each scan finds it again.
type problemLog struct {
	seen  *lru.Cache // of problem
	limit *rate.Limiter
}

type problem struct{ path, text string }

func newProblemLog() *problemLog {
	return &problemLog{lru.New(maxProblems), rate.NewLimiter(logsPerSecond, logsBurst)}
}

// known reports whether the problem was counted before.
func (l *problemLog) known(path, text string) bool {
	_, known := l.seen.Get(problem{path, text})
	l.seen.Add(problem{path, text}, nil)
	return known
}

// ignored reports a file that is never uploaded.
func (l *problemLog) ignored(log logr.Logger, path string, reason IgnoreReason, template *corename.Template) {
	if l.known(path, string(reason)) {
		return
	}
	ignoredTotal.WithLabelValues(string(reason)).Inc()
	if l.limit.Allow() {
		log.Info("Ignored file", "path", printable(path), "reason", reason, "rule", ruleFor(path, reason), "template", template)
	}
}

// ruleFor explains why a file is ignored.
func ruleFor(path string, reason IgnoreReason) string {
	const names = "the name must match --core-name-template; without that flag, it can also be <namespace>/<pod>/<container>/core*; " +
		heapDumpHint
	switch {
	case reason == ignoredName && inRoot(path):
		return names + "; " + unidentifiedHint
	case reason == ignoredName:
		return names
	case reason == ignoredContent:
		return "the content must be an ELF core, which can be compressed with gzip or zstd; " + heapDumpHint
	case reason == ignoredCopy:
		return "copies for the annotation " + podcopy.Annotation + " stay with their pod"
	}
	return "only regular files without other hard links are uploaded, and only from the file system of the dump directory"
}

// failed reports a file or a directory that could not be checked.
func (l *problemLog) failed(log logr.Logger, path string, err error) {
	if l.known(path, err.Error()) {
		return
	}
	scanErrors.Inc()
	if l.limit.Allow() {
		log.Error(err, "Failed to check core file or directory; retrying", "path", printable(path))
	}
}
