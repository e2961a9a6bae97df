// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import "example.io/coredump/pkg/node/metrics"

var (
	storeReachable = metrics.Gauge("store_reachable",
		"1 if the object store has passed the last check, 0 if it did not respond or denied the write. An idle node checks about daily.")
	runtimeMissing = metrics.Gauge("runtime_missing",
		"1 if the node should record exits (--capture-exits), but lacks the container runtime that the kubelet uses. Otherwise 0.")
	componentFailures = metrics.Counters("component_failures_total",
		"Failures of parts of the node handler, which make it unready until a retry succeeds, by component: spool (dumps on the node), "+
			"kernel-settings (core_pattern), verdicts (decisions whether dumps are kept), core-socket (--capture=socket), http (probes and metrics), check-file (the file for exec probes), "+
			"records (the store has refused crash records for five minutes), kube-apiserver (it has answered no request for a namespace for five minutes).",
		metrics.Label("component", ComponentSpool, ComponentSettings, ComponentDecisions, ComponentSocket, ComponentHTTP, ComponentFile,
			ComponentRecords, ComponentKubeAPI))
)
