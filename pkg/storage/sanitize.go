// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

const (
	// maxText limits a string in a record, in bytes. Tenants can choose many of them.
	maxText = 1024
	// maxLabels limits the number of labels in a record.
	maxLabels = 256
)

// limitLists removes the elements of a summary beyond the limits of the API.
func limitLists(s *v1alpha1.CrashSummary) {
	if s == nil {
		return
	}
	if g := s.Group; g != nil {
		g.EarlierSignatures = g.EarlierSignatures[:min(len(g.EarlierSignatures), v1alpha1.MaxEarlierGroups)]
	}
	s.Frames = s.Frames[:min(len(s.Frames), v1alpha1.MaxFrames)]
	s.Others = s.Others[:min(len(s.Others), v1alpha1.MaxOtherThreads)]
	s.Stacks = s.Stacks[:min(len(s.Stacks), v1alpha1.MaxStacks)]
	for i := range s.Stacks {
		frames := &s.Stacks[i].Frames
		*frames = (*frames)[:min(len(*frames), v1alpha1.MaxStackFrames)]
	}
	if !validHeap(s.Heap) {
		s.Heap = nil
	}
	s.Trace = s.Trace[:min(len(s.Trace), v1alpha1.MaxTrace)]
	s.Modules = s.Modules[:min(len(s.Modules), v1alpha1.MaxModules)]
	s.Problems = s.Problems[:min(len(s.Problems), v1alpha1.MaxProblems)]
}

// dropInvalidMemory removes the samples of a crash by a signal if they are impossible.
func dropInvalidMemory(p *v1alpha1.Process) {
	if m := p.Memory; m != nil && (!validSize(m.Limit) || checkMemory(&v1alpha1.MemoryUsage{Samples: m.Samples}) != nil) {
		p.Memory = nil
	}
}

// cleanLabels returns the labels that are valid in Kubernetes, at most maxLabels.
func cleanLabels(labels map[string]string) map[string]string {
	var clean map[string]string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if len(content.IsLabelKey(name)) > 0 || len(content.IsLabelValue(labels[name])) > 0 {
			continue
		}
		if clean == nil {
			clean = map[string]string{}
		}
		if clean[name] = labels[name]; len(clean) == maxLabels {
			break
		}
	}
	return clean
}
