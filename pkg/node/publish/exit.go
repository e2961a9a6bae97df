// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/podcontext"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// LogTraceFile contains Crash.LogTrace in an entry, or null if the log has none.
const LogTraceFile = "logtrace.json"

// memoryFile contains Crash.Memory in an entry.
const memoryFile = "memory.json"

// NewExit returns the crash of a container that has failed without a core.
func NewExit(e *exits.Exit) *Crash {
	return &Crash{Entry: e.Entry(), Meta: &spool.Meta{CrashTime: e.Finished.UnixNano(), UID: -1}, Exit: e}
}

// exitRecord completes the record of a crash with Exit.
func (c *Crash) exitRecord(p *v1alpha1.PodCrash) {
	e := c.Exit
	e.SetRecord(p, c.Verdict)
	p.Spec.Process.Exit.RecordedSince = &metav1.Time{Time: e.RecordedSince.UTC().Truncate(time.Second)}
	if !e.Started.IsZero() {
		p.Spec.Process.Exit.RunMilliseconds = max(e.Length().Milliseconds(), 1)
	}
	faulted := crash.IsFault(e.Code) || logtrace.IsSignal(p.Status.Summary.Code)
	if e.ModeNone {
		p.Status.Core.Reason = crash.ReasonModeNone
		p.Status.Core.Message = "the node handler runs in mode none, which captures no cores"
	} else if e.NoCores && faulted {
		p.Status.Core.Reason = crash.ReasonNotCapturing
		p.Status.Core.Message = "the kernel does not pass cores to the node handler"
	}
	p.Spec.Process.LastSnapshot = c.LastSnapshot.Name
	p.Status.Summary.Hang = c.LastSnapshot.Hang
	p.Status.Summary.HangTitle = c.LastSnapshot.HangTitle
	if p.Spec.Process.Exit.Ending.ByProbe() {
		crash.SetDetails(p.Status.Summary, cmp.Or(c.LastSnapshot.HangTitle, c.LastSnapshot.Location))
	}
	p.Spec.Process.Exit.LeftoverBytes = e.Leftover
	if p.Status.Summary.Code == crash.OutOfMemory {
		p.Spec.Process.Exit.PodMemory = e.PodMemory
	}
	memory.Set(p, e.Memory)
}

// SetVerdict sets Verdict, LogTrace, Words and Log of an exit that is a crash. The termination
// message follows the log. If both are empty, the message of the runtime or the kubelet replaces
// them, because Words is only stored with a log.
func (c *Crash) SetVerdict(v podexit.Verdict) {
	e := c.Exit
	c.Verdict = v
	c.LogTrace = e.Cause(v)
	c.Identify(c.Container)
	c.Words = e.Words(v)
	var added []string
	if e.Ending == "" {
		added = e.TerminationLines()
	}
	if len(e.Text)+len(added) == 0 {
		added = c.Words.Lines[:min(len(c.Words.Lines), 1)]
	}
	log := slices.Clip(e.Text)
	for _, line := range added {
		log = fmt.Appendf(log, "%s stderr %s\n", c.Time().Format(time.RFC3339Nano), line)
	}
	c.Log = podcontext.Shorten(log)
}

// SaveLogTrace adds LogTrace to an entry.
func (c *Crash) SaveLogTrace(e *spool.Entry) error { return save(e, LogTraceFile, c.LogTrace) }

// SaveMemory adds Memory to an entry.
func (c *Crash) SaveMemory(e *spool.Entry) error { return save(e, memoryFile, c.Memory) }

func save(e *spool.Entry, name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return e.WriteFile(name, data)
}

// load returns the result of save, or nil.
func load[T any](e *spool.Entry, name string) (value *T) {
	const maxBytes = 4 << 20
	if data, err := e.ReadFile(name, maxBytes); err != nil || json.Unmarshal(data, &value) != nil {
		return nil
	}
	return value
}
