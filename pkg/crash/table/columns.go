// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"path"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/util/bytesize"
)

type (
	dump     = *v1alpha1.CoreDump
	endpoint = *v1alpha1.CoreDumpEndpoint
	podCrash = *v1alpha1.PodCrash
	group    = *v1alpha1.CrashGroup
)

const errorHelp = "First error, or else the signal that ended the process, or the format of a heap dump."

// CoreDumpColumns are the columns of "kubectl get coredumps".
var CoreDumpColumns = []Column[dump]{
	{"Name", "Name of the dump: <pod>.<container>.<id>.", Always, func(d dump) any { return name(d.Name) }},
	{"Pod", "Pod in which the process ran.", Wide, func(d dump) any { return d.Spec.PodName }},
	{"Container", "Container in which the process ran.", Wide, func(d dump) any { return d.Spec.ContainerName }},
	{"Executable", "Name of the program that crashed.", Always, func(d dump) any { return Executable(d.Spec.Process) }},
	{"Error", errorHelp, Always, func(d dump) any { return Reason(&d.Spec, d.Status.Summary) }},
	{"Crashed In", "Function that crashed, and its line, or the hang in a snapshot.", Always,
		func(d dump) any { return text.CrashedIn(d.Status.Summary) }},
	{"Size", "Size of the core, and whether it is truncated.", Always,
		func(d dump) any { return coreSize(d.Status.Size, d.Status.Truncated) }},
	{"Age", "Time since the crash.", Always, func(d dump) any { return &d.Spec.Process.Time }},
	{"Node", "Node on which the process ran.", Wide, func(d dump) any { return d.Spec.NodeName }},
	{"Stored", "Size of the stored, compressed core.", Wide, func(d dump) any { return bytes(d.Status.StoredSize) }},
	{"Truncated", "Whether a part of the core is missing.", Wide, func(d dump) any { return d.Status.Truncated }},
	{"Pod-UID", "UID of the pod.", Wide, func(d dump) any { return d.Spec.PodUID }},
	{"Signal", "Signal that ended the process.", Wide, func(d dump) any { return signal(d.Spec.Process) }},
	{"Crash", "Error and crash location.", Wide, func(d dump) any { return text.Sentence(d.Spec.Process.SignalName, d.Status.Summary) }},
}

// PodCrashColumns are the columns of "kubectl get podcrashes" and "kubectl coredump list".
var PodCrashColumns = []Column[podCrash]{
	{"Name", "Name of the crash: <pod>.<container>.<id>. Its dump has the same name.", Always,
		func(c podCrash) any { return name(c.Name) }},
	{"Pod", "Pod in which the process ran.", Wide, func(c podCrash) any { return c.Spec.PodName }},
	{"Container", "Container in which the process ran.", Wide, func(c podCrash) any { return c.Spec.ContainerName }},
	{"Executable", "Name of the program that crashed.", Always, func(c podCrash) any { return Executable(c.Spec.Process) }},
	{"Error", errorHelp, Always, func(c podCrash) any { return Reason(&c.Spec, c.Status.Summary) }},
	{"Crashed In", "Function that crashed, and its line, or the hang in a snapshot.", Always,
		func(c podCrash) any { return text.CrashedIn(c.Status.Summary) }},
	{"Core", "Size of the stored core, pending if it is not stored yet, or the reason why there is none.", Always, core},
	{"Age", "Time since the crash, or since its last repeat.", Always, func(c podCrash) any { return &metav1.Time{Time: c.LastTime()} }},
	{"Node", "Node on which the process ran.", Wide, func(c podCrash) any { return c.Spec.NodeName }},
	{"Count", "Number of crashes: this one and its repeats.", Wide, func(c podCrash) any { return c.Count() }},
	{"Pod-UID", "UID of the pod.", Wide, func(c podCrash) any { return c.Spec.PodUID }},
	{"Signal", "Signal that ended the process.", Wide, func(c podCrash) any { return signal(c.Spec.Process) }},
	{"Crash", "Error and crash location.", Wide, func(c podCrash) any { return text.Sentence(c.Spec.Process.SignalName, c.Status.Summary) }},
	{"Workload", "Controller of the pod.", Wide, func(c podCrash) any { return c.Status.Workload }},
	{"Group", "Name of the crash group.", Wide, func(c podCrash) any { return optionalName(c.Status.Group) }},
}

// CoreDumpEndpointColumns are the columns of "kubectl get coredumpendpoints".
var CoreDumpEndpointColumns = []Column[endpoint]{
	{"Name", "Name of the pod.", Always, func(e endpoint) any { return name(e.Name) }},
	{"Containers", "Containers that have dumps.", Always, containers},
	{"Dumps", "Number of dumps.", Always, func(e endpoint) any { return e.Status.Count }},
	{"Size", "Total size of the cores.", Always, func(e endpoint) any { return bytes(e.Status.Size) }},
	{"Newest", "Time since the last crash.", Always, func(e endpoint) any { return e.Status.Newest }},
	{"Age", "Time since the first crash that has a dump.", Always,
		func(e endpoint) any { return &e.CreationTimestamp }},
	{"Stored", "Total size of the stored cores.", Wide, func(e endpoint) any { return bytes(e.Status.StoredSize) }},
	{"Pod-UIDs", "UIDs of the pods, most recent crash first.", Wide, func(e endpoint) any {
		return strings.Join(e.Status.PodUIDs, ",")
	}},
}

// Executable returns the name of the program of a process.
func Executable(p v1alpha1.Process) string {
	if p.Executable == "" {
		return p.Comm
	}
	return path.Base(p.Executable)
}

func signal(p v1alpha1.Process) string {
	if p.SignalName == "" && p.Signal != 0 {
		return strconv.Itoa(int(p.Signal))
	}
	if remark := p.Remark(); remark != "" {
		return p.SignalName + " (" + remark + ")"
	}
	return p.SignalName
}

// Reason returns the first error of a process in words, or else its signal. For a heap dump, it
// returns the format, and for a file its name.
func Reason(spec *v1alpha1.CoreDumpSpec, s *v1alpha1.CrashSummary) string {
	p := spec.Process
	if p.Snapshot && p.SignalName != "" { // the core of the kernel has the same error
		return p.SignalName + " (snapshot)"
	}
	if p.Manual {
		return cmp.Or(text.Reason(p.SignalName, s), p.SignalName) + " (" + p.Remark() + ")"
	}
	if p.Remark() != "" { // no error of the program
		return signal(p)
	}
	return cmp.Or(crash.DumpLabel(spec.Capture), text.Reason(p.SignalName, s), signal(p))
}

func core(c podCrash) any {
	switch s := c.Status.Core; {
	case s.State == v1alpha1.CoreStored:
		return coreSize(s.Size, crashrun.IsTruncated(c))
	case s.State == v1alpha1.CorePending:
		return "pending"
	case s.Reason == "":
		return "none"
	default:
		return "none: " + s.Reason
	}
}

func coreSize(size int64, truncated bool) string {
	if truncated {
		return bytesize.Format(size) + " (truncated)"
	}
	return bytesize.Format(size)
}

func containers(e endpoint) any {
	var names []string
	for _, c := range e.Status.Containers {
		names = append(names, c.Name)
	}
	return strings.Join(names, ",")
}
