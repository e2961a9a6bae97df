// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import "example.io/coredump/pkg/node/metrics"

var (
	recordsTotal = metrics.Counters("crash_records_total",
		"Objects with records of crashes, by result: stored, lost (too many different crashes at once, too many waited for the store, or the record was invalid).",
		metrics.Label("result", "stored", "lost"))
	logsTotal = metrics.Counters("exit_logs_total",
		"Logs of failed containers (--capture-exit-logs), by result: stored, refused (the store accepted only the record).",
		metrics.Label("result", "stored", "refused"))
	recordsWaiting = metrics.Gauge("crash_records_waiting", "Objects with records of crashes that wait on the node for the store.")
)
