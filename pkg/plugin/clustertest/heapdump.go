// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// HeapDump stores a heap dump of Java from the volume dumps of a pod.
func (c *Cluster) HeapDump(pod string, age time.Duration, content []byte) *v1alpha1.CoreDump {
	c.Helper()
	d := c.Dump(pod, age, content)
	d.Spec.Process = v1alpha1.Process{Executable: "app", Snapshot: true, Time: d.Spec.Process.Time}
	d.Spec.Capture = v1alpha1.Capture{
		Mode: v1alpha1.CaptureFile, Identity: v1alpha1.IdentityVerified,
		Volume: "dumps", File: "java_pid1.hprof", Format: v1alpha1.FormatHPROF,
	}
	return d
}

// File stores a collected file from the volume dumps of a pod.
func (c *Cluster) File(pod, name string, age time.Duration, content []byte) *v1alpha1.CoreDump {
	c.Helper()
	d := c.HeapDump(pod, age, content)
	d.Spec.Capture.File = name
	d.Spec.Capture.Format = v1alpha1.FormatFile
	return d
}
