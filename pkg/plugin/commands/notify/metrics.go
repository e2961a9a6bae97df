// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"fmt"
	"io"
	"net/http"
)

// serveMetrics writes the text format of Prometheus. Its library would enlarge the plugin for all
// users.
func (n *notifier) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	writeGauge(w, "coredump_notify_watching", n.watching.Load(), "1 if the watch of the crash groups works, 0 if not.")
	writeGauge(w, "coredump_notify_alerts", int64(len(n.alerts())), "Number of current alerts about crashes.")
	writeGauge(w, "coredump_notify_failing_alertmanagers", n.failingAlertmanagers.Load(),
		"Number of Alertmanagers that did not accept the last alerts.")
	writeGauge(w, "coredump_notify_failing_namespaces", n.failingNamespaces(),
		"Number of namespaces that cannot be read, so that their crashes are not reported.")
}

func writeGauge(w io.Writer, name string, value int64, help string) {
	fmt.Fprintf(w, "# HELP %[1]s %[2]s\n# TYPE %[1]s gauge\n%[1]s %[3]d\n", name, help, value)
}
