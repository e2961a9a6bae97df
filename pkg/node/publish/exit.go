// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/podcontext"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// LogTraceFile contains Crash.LogTrace in an entry, or null if the log has none.
const LogTraceFile = "logtrace.json"

// NewExit returns the crash of a container that has failed without a core.
func NewExit(e *exits.Exit) *Crash {
	return &Crash{Entry: e.Entry(), Meta: &spool.Meta{CrashTime: e.Finished.UnixNano(), UID: -1}, Exit: e}
}

// exitRecord completes the record of a crash with Exit.
func (c *Crash) exitRecord(p *v1alpha1.PodCrash) {
	e := c.Exit
	p.Spec.Process.Exit = e.Facts(c.Words.Class)
	p.Spec.Process.Exit.Reason = cmp.Or(e.ActualReason, e.Reason)
	p.Spec.Process.Exit.RecordedSince = &metav1.Time{Time: e.RecordedSince.UTC().Truncate(time.Second)}
	if !e.Started.IsZero() {
		p.Spec.Process.Exit.RunMilliseconds = max(e.Finished.Sub(e.Started).Milliseconds(), 1)
	}
	crash.SetExit(p, c.LogTrace)
	if c.OnlyExits {
		p.Status.Core.Reason = crash.ReasonModeNone
		p.Status.Core.Message = "the node handler runs in mode none, which captures no cores"
	}
	p.Spec.Process.Exit.Reason = e.Reason // only the summary has the actual one
	p.Spec.Process.LastSnapshot = c.LastSnapshot.Name
	p.Status.Summary.Hang = c.LastSnapshot.Hang
	p.Status.Summary.HangTitle = c.LastSnapshot.HangTitle
	if p.Spec.Process.Exit.Ending.ByKubelet() {
		crash.SetDetails(p.Status.Summary, cmp.Or(c.LastSnapshot.HangTitle, c.LastSnapshot.Location))
	}
	memory.Set(p, c.Memory)
}

// SetLog sets Words and Log of an exit from the end of its log. If that is empty, the message of
// the runtime or the kubelet replaces it, because Words is only stored with a log.
func (c *Crash) SetLog(log []byte) {
	c.Words = c.Exit.Words(log)
	c.Log = podcontext.Shorten(log)
	if len(log) == 0 && len(c.Words.Lines) > 0 {
		c.Log = fmt.Appendf(nil, "%s stderr %s\n", c.Time().Format(time.RFC3339Nano), c.Words.Lines[0])
	}
}

// SaveLogTrace adds LogTrace to an entry.
func (c *Crash) SaveLogTrace(e *spool.Entry) error {
	data, err := json.Marshal(c.LogTrace)
	if err != nil {
		return err
	}
	return e.WriteFile(LogTraceFile, data)
}

// loadLogTrace returns the result of SaveLogTrace, or nil.
func loadLogTrace(e *spool.Entry) (trace *logtrace.Trace) {
	const maxBytes = 4 << 20
	if data, err := e.ReadFile(LogTraceFile, maxBytes); err != nil || json.Unmarshal(data, &trace) != nil {
		return nil
	}
	return trace
}
