// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package podexit explains why a container ended without a core, from what Kubernetes knows: the
// spec of its pod, its exit code, the Events and the log.
//
// The node fills a Run from the container runtime, step by step. Explain does the same at once from
// the status of a pod, for the kubectl plugin. The package reads no file and no clock.
package podexit

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/util/safetext"
)

// maxMessage limits the message of the runtime or the kubelet, in bytes.
const maxMessage = 400

// Run describes a run of a container that has ended.
type Run struct {
	Role
	Code int32
	// Reason is that of the container runtime, such as Error.
	Reason string
	// Started is zero if the program could not start.
	Started, Finished time.Time
	// MemoryLimit is in bytes, or 0 without a limit.
	MemoryLimit int64
	Ending      v1alpha1.Ending
	// Message is what the runtime or the kubelet says about Ending, or "". Like a log, it can
	// contain secrets, and must not enter a record.
	Message string
}

// NewRun returns a run with the status that the container runtime reports.
func NewRun(code int32, reason, message string, started, finished time.Time) Run {
	r := Run{Code: code, Reason: reason, Finished: finished}
	if reason == "StartError" || reason == "ContainerCannotRun" { // containerd and cri-dockerd
		r.Ending = v1alpha1.EndingStartFailed
		r.Message = strings.Clone(safetext.Tail(message, maxMessage)) // the cause comes last
	} else if started.Unix() > 0 {
		r.Started = started
	}
	return r
}

// Words returns the lines that say why the run ended, and their class. With an Ending, they come
// from Message instead of the log.
func (r *Run) Words(log []byte) (w lastwords.Words) {
	if r.Ending == "" {
		return lastwords.OfExit(log, r.Code, r.Finished)
	}
	if r.Ending == v1alpha1.EndingStartFailed {
		w.Class = lastwords.ClassOf(r.Message)
	}
	if line := strings.Join(strings.Fields(r.Message), " "); line != "" {
		w.Lines = []string{safetext.Line(line, maxMessage)}
	}
	return w
}

// Facts returns spec.process.exit for crash.SetExit.
func (r *Run) Facts(class lastwords.Class) *v1alpha1.ContainerExit {
	e := &v1alpha1.ContainerExit{
		Code: r.Code, Reason: r.Reason, Ending: r.Ending, Init: r.Init, ErrorClass: string(class), MemoryLimit: r.MemoryLimit,
	}
	if !r.Started.IsZero() {
		e.StartTime = &metav1.Time{Time: r.Started.UTC().Truncate(time.Second)}
	}
	return e
}

// Explain returns the record of an end in the status of a pod, without a name, and the lines that
// say why. events are those of EventSelector, and log is a result of lastwords.FromAPI. Both can be
// nil. It does not decide whether the end is a crash.
func Explain(
	pod *corev1.Pod, container string, end *corev1.ContainerStateTerminated, events []corev1.Event, log []byte,
) (*v1alpha1.PodCrash, lastwords.Words) {
	c := &v1alpha1.PodCrash{}
	c.Namespace = pod.Namespace
	c.Spec.PodName = pod.Name
	c.Spec.PodUID = string(pod.UID)
	c.Spec.NodeName = pod.Spec.NodeName
	c.Spec.ContainerName = container
	c.Spec.ContainerID = end.ContainerID
	c.Spec.Process.Time = end.FinishedAt
	r := NewRun(end.ExitCode, end.Reason, end.Message, end.StartedAt.Time, end.FinishedAt.Time)
	r.Role = RoleOf(pod, container)
	if spec, _ := find(pod, container); spec != nil {
		c.Spec.Image = spec.Image
		r.MemoryLimit = spec.Resources.Limits.Memory().Value()
	}
	r.FindProbe(container, events)
	words := r.Words(log)
	c.Spec.Process.Exit = r.Facts(words.Class)
	crash.SetExit(c, lastwords.Trace(log, r.Finished))
	return c, words
}
