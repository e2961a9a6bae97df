// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"cmp"
	"encoding/json"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/node/pod/exits"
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
	p.Spec.Process.Exit = &v1alpha1.ContainerExit{
		Code: e.Code, Reason: cmp.Or(e.ActualReason, e.Reason), StartTime: seconds(e.Started),
		MemoryLimit: e.MemoryLimit, RecordedSince: seconds(e.RecordedSince),
	}
	crash.SetExit(p, c.LogTrace)
	p.Spec.Process.Exit.Reason = e.Reason // only the summary has the actual one
	p.Spec.Process.LastSnapshot = c.LastSnapshot.Name
	p.Status.Summary.Hang = c.LastSnapshot.Hang
	p.Status.Summary.HangTitle = c.LastSnapshot.HangTitle
	memory.Set(p, c.Memory)
}

func seconds(t time.Time) *metav1.Time { return &metav1.Time{Time: t.UTC().Truncate(time.Second)} }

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
