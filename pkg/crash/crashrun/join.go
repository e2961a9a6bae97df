// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrun

import (
	"path"
	"slices"
	"syscall"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// ExitAfterDump is the time from the end of a dump within which the exit of its container belongs
// to the same crash. A launcher or a shell can need that long to pass the failure on.
const ExitAfterDump = 10 * time.Second

const (
	// exitAfterKill is the time from the end of a dump that a kill has cut to the recorded exit.
	exitAfterKill = 2 * time.Second
	// helperTime is the first part of a run, in which scripts try optional programs.
	helperTime = 10 * time.Second
	// probeTime is the time in which a liveness probe notices a crash, and the container stops.
	probeTime = 90 * time.Second
)

// IsIncidental reports whether the core of a process says nothing about the end of its container.
// The container does not wait for a process that has entered it, and parents stop their children
// with SIGQUIT.
func IsIncidental(p *v1alpha1.Process) bool {
	childQuit := p.Signal == int32(syscall.SIGQUIT) && p.PID != 1
	return p.Entered || childQuit
}

// IsCoreCrash reports whether a record counts as a crash, and describes a core instead of an exit.
// The node may not have kept that core.
func IsCoreCrash(c *v1alpha1.PodCrash) bool {
	return c.Spec.Process.Exit == nil && c.Spec.Process.HasGroup()
}

// IsTruncated reports whether the stored core of a crash lacks a part of the memory.
func IsTruncated(c *v1alpha1.PodCrash) bool {
	return c.Status.Core.State == v1alpha1.CoreStored && c.Status.Core.Message != ""
}

// SoonAfterDump reports whether an exit is early enough to belong to a dump that ended at a time.
func SoonAfterDump(dumped, exit time.Time) bool { return exit.Sub(dumped) <= ExitAfterDump }

// SameRun reports whether two container IDs are known and equal. Each can lack its prefix, such as
// containerd://.
func SameRun(a, b string) bool { return a != "" && path.Base(a) == path.Base(b) }

// End is the end of a run of a container. A parent, such as a script, an agent or a process pool,
// can choose any exit code after the crash of its child. So the time relates an end to a core.
type End struct {
	// ContainerID identifies the run. It can be empty.
	ContainerID       string
	Started, Finished time.Time
	Code              int32
	// Forced is true if the program has not ended itself, as after an OOM kill or a failed probe.
	Forced bool
	// Kill says why the kubelet has killed the run, or is "". It is "" after an OOM kill.
	Kill v1alpha1.Ending
	// Stop is zero unless a probe has ended the run. With an uncaught error, Kill is "".
	Stop Stop
	// NeverReady is true if the run is known never to have been ready.
	NeverReady bool
	// SetupError is the result of lastwords.SetupError, or zero if the log is unknown.
	SetupError time.Time
}

// CanFollowCore reports whether the record of a core can stand for the end. None stands for a kill,
// unless the exit code shows that a signal with a core came first, or was the stop signal.
func (e End) CanFollowCore() bool { return !e.Forced || crash.ExitSignal(e.Code).Fatal() }

// CanJoin reports whether Join can relate any core to the end.
func (e End) CanJoin() bool { return e.CanFollowCore() || e.Kill != "" }

// Join says how the record of a core relates to the end of a run.
type Join int

const (
	// Unrelated means that the core does not explain the end.
	Unrelated Join = iota
	// OwnRun means that the run has had the crash, and that the crash explains its end.
	OwnRun
	// Repeat means that the crash is from another run, and this run has probably had it too.
	Repeat
	// Beside means that the container has had the crash, but has ended for another reason.
	Beside
)

// Join relates the end to a record of its container at a time. A core counts even if it was not
// kept. repeatsWait says whether repeats of the record can still wait on the node. The result is
// valid only if no record of an exit is newer; see LastCrash and FindPair.
func (e End) Join(c *v1alpha1.PodCrash, repeatsWait bool, now time.Time) Join {
	p := &c.Spec.Process
	if !IsCoreCrash(c) || !e.CanJoin() {
		return Unrelated
	}
	hasOtherCause := IsIncidental(p) || !e.SetupError.IsZero()
	switch {
	case e.includes(c):
		return e.joinInRun(c, c.LastTime())
	case hasOtherCause && repeatsWait && p.PID != 1 && !crash.ExitSignal(e.Code).Fatal():
		return Beside
	case !e.CanFollowCore(), !e.canRepeat(p):
	case c.LastTime().After(e.Finished):
		if SoonAfterDump(endOfDump(p, c.LastTime()), now) { // the next run is about to end
			return Repeat
		}
	case repeatsWait:
		return Repeat
	}
	return Unrelated
}

// joinInRun relates the end to a crash at a time in its own run. The cases are the rows
// of "A run with two failures" in docs/reference/exits.md.
func (e End) joinInRun(c *v1alpha1.PodCrash, at time.Time) Join {
	p := &c.Spec.Process
	dumped := endOfDump(p, at)
	survived := e.Finished.Sub(dumped)
	soon := SoonAfterDump(dumped, e.Finished)
	cutShort := IsTruncated(c) && soon
	endsInDump := survived <= exitAfterKill || p.PID == 1 || cutShort
	hadWorked := at.Sub(e.Started) > helperTime && !e.NeverReady
	noticed := survived <= probeTime && !e.Stop.PassedSince(dumped)
	switch {
	case !e.CanJoin(), crash.ExitSignal(e.Code).Fatal():
	case IsIncidental(p):
		return Beside
	case e.Kill != "" && (endsInDump || e.Stop.Precedes(at)):
		return OwnRun
	case e.SetupError.After(dumped.Add(time.Second)): // the time of a record is rounded down
		return Beside
	case e.Kill == v1alpha1.EndingLivenessProbe && hadWorked && noticed:
		return OwnRun
	}
	if soon && e.CanFollowCore() {
		return OwnRun
	}
	return Beside
}

// ProbeBefore returns the probe after which the kubelet was stopping the run when it had the crash
// of a record. It returns "" if there is none, or if an earlier crash of the record explains the
// kill.
func (e End) ProbeBefore(c *v1alpha1.PodCrash) (probe v1alpha1.Ending) {
	for _, at := range e.crashesOf(c) {
		switch {
		case e.joinInRun(c, at) != OwnRun:
		case !e.Stop.Precedes(at):
			return ""
		default:
			probe = e.Stop.Probe
		}
	}
	return probe
}

// CanExplainStop reports whether crashes of a probe's command between two times can be why that
// probe has failed. The last attempt often ends in the second of the kill.
func (e End) CanExplainStop(first, last time.Time) bool {
	if e.Stop.Time.IsZero() {
		return e.Finished.Sub(last) <= probeTime
	}
	return !first.After(e.Stop.Time) && !e.Stop.PassedSince(last)
}

// crashesOf returns the known times at which the run has had the crash of a record, oldest first.
func (e End) crashesOf(c *v1alpha1.PodCrash) []time.Time {
	return slices.DeleteFunc(crashTimes(c), func(at time.Time) bool { return !e.includesAt(c, at) })
}

func endOfDump(p *v1alpha1.Process, crashed time.Time) time.Time {
	return crashed.Add(time.Duration(p.DumpMilliseconds) * time.Millisecond)
}

// includes reports whether the first or the last crash of a record has happened in the run.
func (e End) includes(c *v1alpha1.PodCrash) bool {
	return SameRun(c.Spec.ContainerID, e.ContainerID) || e.includesAt(c, c.LastTime())
}

// includesAt reports whether the crash of a record at a time has happened in the run. A record has
// only the ID of its first run.
func (e End) includesAt(c *v1alpha1.PodCrash, at time.Time) bool {
	hasIDs := c.Spec.ContainerID != "" && e.ContainerID != ""
	if hasIDs && at.Equal(c.Spec.Process.Time.Time) {
		return SameRun(c.Spec.ContainerID, e.ContainerID)
	}
	return !at.Before(e.Started) && !at.After(e.Finished)
}

// canRepeat reports whether the exit code fits the crash of a process in another run. The first
// process has no parent that could change the code, and another signal suggests another cause.
func (e End) canRepeat(p *v1alpha1.Process) bool {
	fromParent := p.PID != 1 && !crash.IsSignal(e.Code)
	return fromParent || e.Code == crash.ExitCode(p)
}

// LastCrash returns the record with the last crash of a workload, including repeats, or nil. Within
// one second, an exit follows a core.
func LastCrash(records []v1alpha1.PodCrash) (last *v1alpha1.PodCrash) {
	for i := range records {
		switch c := &records[i]; {
		case !c.Spec.Process.HasGroup():
		case last == nil, c.LastTime().After(last.LastTime()):
			last = c
		case c.LastTime().Equal(last.LastTime()) && c.Spec.Process.Exit != nil:
			last = c
		}
	}
	return last
}
