// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// GoCoreAdvice returns the settings for a core if a Go program has exited after a panic, a fatal
// error or a fault, or "". It calls pod only then, and omits the settings that the pod has. pod
// returns nil if the pod is unknown.
func GoCoreAdvice(c *v1alpha1.PodCrash, pod func() *corev1.Pod) string {
	kind, _, _ := strings.Cut(errorOf(c), ": ")
	failed := kind == logtrace.GoPanic || kind == logtrace.GoFatal || nativeCrash(c, nil) == golang
	if c.Spec.Process.Exit == nil || !failed {
		return ""
	}
	return golang.coreAdvice(newSetup(pod(), c.Spec.ContainerName, nil))
}
