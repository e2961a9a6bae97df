// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// Death is a way in which a container ends without a core.
type Death struct {
	Code       int32
	Reason     string
	Trace      *logtrace.Trace
	DuringStop bool
	// Signal is the fatal signal that the program has reported without a trace.
	Signal string
}

// Deaths of each kind.
var (
	OOMKill  = Death{Code: 137, Reason: "OOMKilled"}
	ExitCode = Death{Code: 3, Reason: "Error"}
	KeyError = Death{Code: 1, Reason: "Error", Trace: &logtrace.Trace{Language: stacktrace.Python, Error: "KeyError", Frames: []stacktrace.Frame{
		{Function: "render", File: "/app/mail.py", Line: 18, Language: stacktrace.Python},
	}}}
)

// Record turns a crash into the death of a container that ran for five minutes.
func (d Death) Record(c *v1alpha1.PodCrash) *v1alpha1.PodCrash {
	end := c.Spec.Process.Time
	c.Spec.Process = v1alpha1.Process{Time: end, Exit: &v1alpha1.ContainerExit{
		Code: d.Code, Reason: d.Reason, StartTime: new(metav1.NewTime(end.Add(-5 * time.Minute))), MemoryLimit: 512 << 20,
		DuringStop: d.DuringStop,
	}}
	crash.SetExit(c, d.Trace)
	if d.Signal != "" {
		c.Status.Summary.Title = lastwords.Words{Signal: d.Signal}.Retitle(crash.Reason(c))
	}
	return c
}
