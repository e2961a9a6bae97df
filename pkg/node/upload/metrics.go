// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import "example.io/coredump/pkg/node/metrics"

var (
	dumpsTotal = metrics.Counters("dumps_total",
		"Processed dumps, by result: uploaded, existed (already in the store), set-aside (in quarantine, not uploaded), changed (file changed, uploaded again later), gone (file removed).",
		metrics.Label("result", "uploaded", "existed", "set-aside", "changed", "gone"))
	bytesTotal = metrics.Counters("bytes_total", "Bytes of uploaded dumps, by kind: core (uncompressed), stored.",
		metrics.Label("kind", "core", "stored"))
	uploadFailures = metrics.Counters("failures_total",
		"Failed upload attempts, by reason: denied, corrupt, unavailable, identity, stalled, shutdown, other. They are retried, after a shutdown by the next node handler.",
		metrics.Label("reason", "denied", "corrupt", "unavailable", "identity", "stalled", "shutdown", "other"))
	queueLength   = metrics.Gauge("queue_length", "Finished dumps on the node that are not uploaded yet.")
	oldestWaiting = metrics.Gauge("oldest_waiting_seconds", "Time for which the oldest finished dump has been waiting for its upload.")
	uploadSeconds = metrics.Histograms("upload_seconds", "Duration of successful upload attempts.", metrics.ExponentialBuckets(0.1, 2.5, 12))
)
