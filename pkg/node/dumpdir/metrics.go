// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"example.io/coredump/pkg/node/metrics"
	"example.io/coredump/pkg/node/upload"
)

var (
	ignoredTotal = metrics.Counters("refused_total",
		"Files in the dump directory that are ignored and not uploaded, by reason: ignored (not the name of a core file), not-a-core, copy (requested by its pod), symlink, hard-link, fifo, socket, device, directory, other-file-system.",
		metrics.Label("reason", ignoreReasons...))
	quarantinedTotal = metrics.Counters("set_aside_total",
		"Files moved to the quarantine (.aside) because they cannot be uploaded, by reason: not-a-core, unidentified, too-large, corrupt-compression.",
		metrics.Label("reason", upload.QuarantineReasons...))
	scansTotal = metrics.Counters("scans_total", "Full scans of the dump directory for core files, by cause: start, interval (or after changes), overflow (lost notifications about changes).",
		metrics.Label("cause", "start", "interval", "overflow"))
	scanErrors = metrics.Counter("watch_errors_total",
		"Directories that cannot be watched or read, and core files that cannot be checked. Each is counted once, and retried by each scan.")
	unfinishedFiles = metrics.Gauge("unfinished_files",
		"Core files that other programs may still be writing. They are uploaded when they are complete.")
)
