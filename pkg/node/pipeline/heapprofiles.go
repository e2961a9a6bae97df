// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

// settingsTimeout limits the wait for the settings of a pod before its heap is read.
const settingsTimeout = time.Second

// HeapProfiles reads the heaps of running programs in Go, Java, JavaScript and Python.
type HeapProfiles struct {
	Lookup identity.Lookup
	// Confirm is Cluster.Confirm.
	Confirm func(ctx context.Context, c identity.Container, since time.Time) (identity.Container, error)
	// Admitter knows the pods that have opted out.
	Admitter *admission.Admitter
	// ReadHeap lets corestack read the memory of a container.
	ReadHeap func(ctx context.Context, containerID string) (*capture.Heap, error)
}

// Read returns the heap profile of the largest process of a container. It returns nil if that is
// privileged, if it has another language and is the only process, if the pod has opted out or is
// unknown, and after errors.
func (h HeapProfiles) Read(ctx context.Context, id cgroup.ID) *v1alpha1.HeapProfile {
	profile, err := h.read(identity.WithoutCrash(ctx), id)
	if err != nil {
		klog.FromContext(ctx).V(2).Info("Failed to read heap profile", "container", id.ContainerID, "err", safetext.Line(err.Error(), 512))
	}
	return profile
}

func (h HeapProfiles) read(ctx context.Context, id cgroup.ID) (*v1alpha1.HeapProfile, error) {
	now := time.Now()
	c, err := h.Lookup(ctx, id, now)
	if err != nil || !c.Verified {
		return nil, err
	}
	// The process may soon be killed, so the newest known settings apply after an error. The
	// profile only leaves the node with an exit, after the settings are confirmed.
	limited, cancel := context.WithTimeout(ctx, settingsTimeout)
	defer cancel()
	if c, _ = h.Confirm(limited, c, now); !h.Admitter.CaptureEnabled(c.AdmissionPod()) {
		return nil, nil
	}
	heap, err := h.ReadHeap(ctx, id.ContainerID)
	if err != nil {
		return nil, err
	}
	if heap.Problem != "" {
		return nil, errors.New(heap.Problem)
	}
	var result *stacktrace.Heap
	if err := json.Unmarshal(heap.Profile, &result); err != nil {
		return nil, fmt.Errorf("decode the output of corestack: %w", err)
	}
	profile := crash.HeapProfile(result)
	if heap.Others.Count > 0 {
		profile = cmp.Or(profile, &v1alpha1.HeapProfile{Language: v1alpha1.OtherLanguage, ProcessBytes: heap.ProcessBytes})
		profile.OtherProcesses = heap.Others.Count
		profile.OtherProcessBytes = heap.Others.Bytes
	}
	return profile, nil
}
