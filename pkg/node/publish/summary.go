// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// Summarize is the upload.Summarizer for the core of the crash.
func (c *Crash) Summarize(d *v1alpha1.CoreDump, info corefile.CrashInfo) {
	if c.Meta.Snapshot && c.Trace != nil { // the core is later, and can have other threads
		info = c.Trace.Crash
	}
	d.Status.Summary = crash.Summary(info, c.Trace)
	crash.Finish(d.PodCrash(), info, c.Trace, c.LogTrace)
}

// FileSummarizer returns the Summarizer for a core file. The node cannot read its program, so the
// summary has only what the core contains. trace is the fatal trace in the log of its container, or
// nil.
func FileSummarizer(trace *logtrace.Trace) upload.Summarizer {
	return (&Crash{Meta: &spool.Meta{}, LogTrace: trace}).Summarize
}
