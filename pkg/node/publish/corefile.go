// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

// NewFile returns the crash of a core file with the given ID and complete record. The container
// counts as verified if the node knows the pod that the file claims, so that this pod gets the
// Event. The identity in the record does not change.
func NewFile(id string, d *v1alpha1.CoreDump) *Crash {
	s := &d.Spec
	c := &Crash{
		Entry: id, File: d,
		Meta: &spool.Meta{
			Mode: string(s.Capture.Mode), CrashTime: s.Process.Time.UnixNano(), Signal: s.Process.Signal, Exe: s.Process.Executable,
		},
		Outcome: &spool.Outcome{Size: d.Status.Size, PromisedSize: d.Status.PromisedSize},
		Container: identity.Container{
			Namespace: d.Namespace, NamespaceUID: s.NamespaceUID, Pod: s.PodName, PodUID: s.PodUID, Container: s.ContainerName,
			Node: identity.Node{NodeName: s.NodeName}, Verified: s.PodUID != "" && s.NamespaceUID != "",
		},
	}
	switch {
	case !d.Status.Truncated:
	case s.DumpKind() == v1alpha1.KindCore:
		c.Outcome.Truncated = spool.ReasonIncomplete
	default:
		c.Outcome.Truncated = spool.ReasonUnfinished
	}
	return c
}
