// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"maps"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/metrics"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

var (
	capturesTotal = metrics.Counters("captures_total",
		"Crashes reported by the kernel, by mode (pipe, socket) and result: kept, truncated, suppressed, forwarded, failed.",
		metrics.Label("mode", modes...), metrics.Label("result", "kept", "truncated", "suppressed", "forwarded", "failed"))
	capturedTotal = metrics.Counters("captured_total",
		"Complete and truncated dumps, by namespace. Only the first 200 namespaces have their own series; the others "+
			"share _other. Unidentified dumps are in _unknown, and dumps of processes that changed their user or privileges in _privileged.",
		metrics.Label("namespace", sharedNamespaces...))
	crashesTotal = metrics.Counters("crashes_total",
		"Crashes with and without a dump, by namespace, workload (such as deployment/web) and signal. "+
			"At 200 series, a new one replaces the longest idle series of the namespace with the most, if that has been idle for two hours. "+
			"Otherwise the crash has the namespace and the workload _other. Unidentified crashes are in _unknown, and crashes of processes that changed their user or privileges in _privileged.",
		metrics.Label("namespace", unknown), metrics.Label("workload", unknown), metrics.Label("signal", unknown))
	exitsTotal = metrics.Counters("exits_total",
		"Containers that failed without a core dump (--capture-exits), by namespace, workload and reason: uncaught (panic or exception), "+
			"out-of-memory, exit-code. Its series are limited like those of crashes_total.",
		metrics.Label("namespace", other), metrics.Label("workload", other), metrics.Label("reason", slices.Collect(maps.Values(exitReasons))...))
	otherFailuresTotal = metrics.Counters("other_failures_total",
		"Failures without a core dump (--capture-exits) that exits_total does not count, by namespace, workload and reason: "+
			"exit-code-0 (in a loop, or after a failed probe), task (the restart policy is not Always, as in a Job), failed-start, "+
			"worker-out-of-memory, evicted (for a storage limit of the pod), deadline. Its series are limited like those of crashes_total. "+
			"Pods that run once and have no lasting name always count as _other.",
		metrics.Label("namespace", other), metrics.Label("workload", other),
		metrics.Label("reason", failureCodeZero, failureTask, failureStart, failureWorker, failureEvicted, failureDeadline))
	unrecordedTotal = metrics.Counters("unrecorded_ends_total",
		"Container terminations without a record (--capture-exits), by reason: succeeded, stopped, interactive, ephemeral, has-core, "+
			"opted-out, unidentified, log-removed, unseen, earlier. The rules for exits explain them.",
		metrics.Label("reason", slices.Collect(maps.Keys(podexit.Reasons))...))
	groupCrashesTotal = metrics.Counters("group_crashes_total",
		"Crashes of identified pods, by namespace, workload and crash group. Its series are limited like those of crashes_total.",
		metrics.Label("namespace", other), metrics.Label("workload", other), metrics.Label("group", other))
	unidentifiedTotal = metrics.Counters("unidentified_total",
		"Crashes without a known pod, by reason: exited (the process exited before its information was read), "+
			"no-container (its cgroup does not belong to a container), contradiction (kernel, container runtime and API disagree), "+
			"unavailable (neither the container runtime nor the API knew the pod within an hour), "+
			"privileged (the process changed its user or privileges), "+
			"unsafe-spool (other users could write to the directory in which the dump waited).",
		metrics.Label("reason", identity.Reasons...))
	truncatedTotal = metrics.Counters("truncated_total",
		"Truncated dumps, by namespace and reason: killed (the crashed process was killed during the capture), "+
			"interrupted (the kernel ended the dump although the process was not killed), "+
			"abandoned (the program that captured the dump was killed), deadline (the capture exceeded its time limit), "+
			"stalled (the kernel stopped sending data), slow-upload (a direct upload was too slow), "+
			"too-large, no-space, read-error, write-error, other.",
		metrics.Label("namespace", sharedNamespaces...), metrics.Label("reason", truncatedReasons...))
	suppressedTotal = metrics.Counters("suppressed_total",
		"Crashes whose dump was not kept, by namespace and reason: opted-out, ulimit (the process disabled its core dumps, or ran under ulimit -c 0), "+
			"rate-limit (hourly limit of the workload or namespace), "+
			"repeated (hourly limit for crashes with the same stack trace, and for heap dumps of a crash loop), "+
			"concurrency (too many captures at the same time), not-a-core, forbidden (a process disabled its dumps during a snapshot), "+
			"file-changed (the dump was removed from the spool before its upload), "+
			"empty (no data from the kernel), damaged (a compressed file in a volume), no-space, too-large, write-error, other.",
		metrics.Label("namespace", sharedNamespaces...), metrics.Label("reason", suppressedReasons...))
	holdSeconds = metrics.Histograms("hold_seconds", "Time for which crashed processes were held until their dump was captured, by mode.",
		metrics.ExponentialBuckets(0.002, 2.5, 13), metrics.Label("mode", modes...))
	firstByteSeconds = metrics.Histograms("first_byte_seconds", "Time from the start of the core handler to the first byte of the dump, by mode.",
		metrics.ExponentialBuckets(0.001, 2, 10), metrics.Label("mode", modes...))
	decisionSeconds = metrics.Histograms("verdict_seconds", "Time to identify the pod of a crash and to decide whether its dump is captured.",
		metrics.ExponentialBuckets(0.0005, 2, 15))
	unansweredTotal = metrics.Counter("unanswered_total",
		"Dumps that were captured with the limits of the node because the node handler did not answer in time.")
	forwardedTotal = metrics.Counters("forwarded_total",
		"Crashes forwarded to the previous core handler, by reason: host (not in a pod; only in mode socket), opted-out.",
		metrics.Label("reason", ForwardedHost, ForwardedOptedOut))
	driftTotal = metrics.Counters("host_drift_total", "Kernel settings that another program changed and the node handler restored, by setting.",
		metrics.Label("setting", "core_pattern", "core_pipe_limit", "suid_dumpable"))
	copiesTotal = metrics.Counters("copies_total",
		"Copies of dumps in pods with the annotation coredump.example.io/core-pattern, by result: copied, "+
			"refused (not allowed or not possible), busy (too many copies at the same time), hung (the file system does not respond), "+
			"exists (the file already exists), deadline (the copy exceeded its time limit), interrupted (the node handler restarted), "+
			"no-space, too-large, failed.",
		metrics.Label("result", append([]string{"copied"}, podcopy.Reasons...)...))
	invalidTotal = metrics.Counters("invalid_settings_total",
		"Invalid labels (where=namespace) and annotations (where=pod) for core dumps, counted at each crash.",
		metrics.Label("where", admission.OnNamespace, admission.OnPod))
	eventsTotal = metrics.Counters("events_total", "Kubernetes Events, by reason and result: sent, failed (failed requests), dropped (rate limit).",
		metrics.Label("reason", slices.Collect(maps.Keys(eventKinds))...), metrics.Label("result", "sent", "failed", "dropped"))
)

// Reasons for forwarding a crash to the previous core handler.
const (
	ForwardedHost     = "host" // the process does not run in a pod
	ForwardedOptedOut = "opted-out"
)

// The values of the label reason of otherFailuresTotal.
const (
	failureCodeZero = "exit-code-0"
	failureTask     = "task"
	failureStart    = "failed-start"
	failureWorker   = "worker-out-of-memory"
	failureEvicted  = "evicted"
	failureDeadline = "deadline"
)

// exitReasons contains the values of the label reason of exitsTotal.
var exitReasons = map[v1alpha1.ErrorKind]string{
	v1alpha1.ErrorUncaught: "uncaught", v1alpha1.ErrorOutOfMemory: "out-of-memory", v1alpha1.ErrorExit: "exit-code",
}

// modes are the capture modes that involve the kernel.
var modes = []string{spool.ModePipe, spool.ModeSocket}

// otherReason replaces unknown reasons in metrics, because reasons are read from files.
const otherReason = "other"

var (
	truncatedReasons = []spool.Reason{
		spool.ReasonKilled, spool.ReasonTooLarge, spool.ReasonDeadline, spool.ReasonStalled, spool.ReasonNoSpace, spool.ReasonAbandoned,
		spool.ReasonInterrupted, spool.ReasonReadError, spool.ReasonWriteError, spool.ReasonSlowUpload, otherReason,
	}
	suppressedReasons = []spool.Reason{
		spool.ReasonOptedOut, spool.ReasonUlimit, spool.ReasonRateLimit, spool.ReasonRepeated, spool.ReasonConcurrency,
		spool.ReasonNotCore, spool.ReasonEmpty, spool.ReasonForbidden, spool.ReasonDamaged, spool.ReasonFileChanged,
		spool.ReasonNoSpace, spool.ReasonTooLarge, spool.ReasonWriteError, otherReason,
	}
)

func countCapture(mode, result string) { capturesTotal.WithLabelValues(knownMode(mode), result).Inc() }

func observeHold(mode string, o *spool.Outcome) {
	mode = knownMode(mode)
	if o.HoldMicros > 0 {
		holdSeconds.WithLabelValues(mode).Observe((time.Duration(o.HoldMicros) * time.Microsecond).Seconds())
	}
	if o.FirstByteMicros > 0 {
		firstByteSeconds.WithLabelValues(mode).Observe((time.Duration(o.FirstByteMicros) * time.Microsecond).Seconds())
	}
	if !o.Answered && o.Suppressed == "" {
		unansweredTotal.Inc()
	}
}

func knownMode(mode string) string {
	if !slices.Contains(modes, mode) {
		return otherReason
	}
	return mode
}

func knownReason(r spool.Reason, all []spool.Reason) string {
	if !slices.Contains(all, r) {
		return otherReason
	}
	return string(r)
}
