// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/crash/eventtext"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/util/safetext"
)

// SnapshotFailed reports that the snapshot that a pod requests was not taken. value is the value of
// its annotation. The Event contains it, so that clients find the Event of their request.
func (r *Reporter) SnapshotFailed(ctx context.Context, c identity.Container, value, problem string) {
	pod := podReference(c)
	if pod == nil {
		return
	}
	problem = safetext.Line(problem, 700)
	r.emit(pod, settingReference(c, value), SnapshotFailed, note(eventtext.NoSnapshot+problem))
	klog.FromContext(ctx).Info("[coredump] Failed to take a snapshot",
		"namespace", safetext.Line(c.Namespace, 63), "pod", safetext.Line(c.Pod, 253), "reason", problem)
}

// InvalidSettings counts the invalid settings of a pod and its namespace. It creates an Event for
// each of them only once.
func (r *Reporter) InvalidSettings(ctx context.Context, c identity.Container, settings []admission.InvalidSetting) {
	for _, s := range settings {
		invalidTotal.WithLabelValues(s.Where).Inc()
		if !s.First {
			continue
		}
		r.emit(podReference(c), settingReference(c, s.Where+" "+s.Key+" "+s.Problem), InvalidSetting, invalidSettingNote(&s))
		klog.FromContext(ctx).Info("[coredump] Found invalid label or annotation",
			"namespace", safetext.Line(c.Namespace, 63), "pod", safetext.Line(c.Pod, 253), "where", s.Where, "key", s.Key, "err", s.Problem)
	}
}

// settingReference returns the related object for an Event about a setting of a pod, or nil if the
// pod is unknown. Without it, client-go would join the Events of different problems to a series,
// and keep only the first text.
func settingReference(c identity.Container, setting string) *corev1.ObjectReference {
	ref := podReference(c)
	if ref != nil {
		ref.FieldPath = safetext.Line(setting, 256)
	}
	return ref
}
