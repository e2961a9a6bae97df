// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/duration"
)

const (
	// writeWindow is the time before a failure in which a write is worth mentioning.
	writeWindow = 15 * time.Minute
	// maxConfigMaps limits the requests for one pod.
	maxConfigMaps = 5
	onlyMetadata  = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
)

// noteConfigMaps notes the ConfigMaps of a failing pod that were written shortly before it failed.
// The time also moves if a tool changes only a label, so the note names no cause.
func (r *reader) noteConfigMaps(ctx context.Context, w *workload) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	names := configMapsOf(&w.finding.pod.Spec)
	for _, name := range names[:min(len(names), maxConfigMaps)] {
		var c metav1.PartialObjectMetadata
		data, err := r.Core.CoreV1().RESTClient().Get().Namespace(w.Namespace).Resource("configmaps").Name(name).
			SetHeader("Accept", onlyMetadata).DoRaw(ctx)
		if apierrors.IsNotFound(err) || r.Failed("ConfigMaps", err) || json.Unmarshal(data, &c) != nil {
			continue
		}
		written, manager := lastWrite(&c)
		if before := w.finding.since.Sub(written); written.After(c.CreationTimestamp.Time) && before >= 0 && before <= writeWindow {
			w.Notes = append(w.Notes, fmt.Sprintf("Its ConfigMap %s was written %s ago, by %s.",
				cli.Line(name), duration.Words(r.now.Sub(written)), cli.Line(manager)))
		}
	}
}

// lastWrite returns the time and the name of the manager of the data that has written last.
func lastWrite(c *metav1.PartialObjectMetadata) (written time.Time, manager string) {
	for _, m := range c.ManagedFields {
		var fields map[string]json.RawMessage
		if m.Time == nil || m.FieldsV1 == nil || json.Unmarshal(m.FieldsV1.GetRawBytes(), &fields) != nil {
			continue
		}
		ownsData := fields["f:data"] != nil || fields["f:binaryData"] != nil
		if ownsData && m.Time.After(written) {
			written = m.Time.Time
			manager = m.Manager
		}
	}
	return written, manager
}

// configMapsOf returns the names of the ConfigMaps of a pod, except for the one that each pod has.
func configMapsOf(spec *corev1.PodSpec) (names []string) {
	for _, c := range slices.Concat(spec.Containers, spec.InitContainers) {
		for _, from := range c.EnvFrom {
			if from.ConfigMapRef != nil {
				names = appendNew(names, from.ConfigMapRef.Name)
			}
		}
		for _, env := range c.Env {
			if env.ValueFrom != nil && env.ValueFrom.ConfigMapKeyRef != nil {
				names = appendNew(names, env.ValueFrom.ConfigMapKeyRef.Name)
			}
		}
	}
	for _, v := range spec.Volumes {
		if v.ConfigMap != nil {
			names = appendNew(names, v.ConfigMap.Name)
		}
		if v.Projected == nil {
			continue
		}
		for _, source := range v.Projected.Sources {
			if source.ConfigMap != nil && source.ConfigMap.Name != "kube-root-ca.crt" {
				names = appendNew(names, source.ConfigMap.Name)
			}
		}
	}
	return names
}
