// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
)

// coreState is a field of podcrashes that coredumps lack. For a dump, its value is always Stored.
const coreState = "status.core.state"

var coreStates = []v1alpha1.CoreState{v1alpha1.CoreStored, v1alpha1.CorePending, v1alpha1.CoreMissing}

// checkCoreState returns an error if a selector names a state that does not exist.
func checkCoreState(selector fields.Selector) error {
	for _, r := range selector.Requirements() {
		if r.Field == coreState && !slices.Contains(coreStates, v1alpha1.CoreState(r.Value)) {
			return cli.Usagef("%s must be Stored, Pending or Missing, not %q", coreState, r.Value)
		}
	}
	return nil
}

// selectsState reports whether o can select a crash with a state of its core.
func selectsState(o metav1.ListOptions, state v1alpha1.CoreState) bool {
	terms, _ := splitFields(o, coreState)
	return terms.Matches(fields.Set{coreState: string(state)})
}

// selectsOnlyDumps reports whether o excludes all crashes without a dump.
func selectsOnlyDumps(o metav1.ListOptions) bool {
	return !selectsState(o, v1alpha1.CorePending) && !selectsState(o, v1alpha1.CoreMissing)
}

// dumpsRemain reports whether a request for dumps can replace one for podcrashes, which has failed
// with err. It notes a missing permission in the gaps of the session.
func (s *Session) dumpsRemain(o metav1.ListOptions, err error) bool {
	if !LacksResource(err) || !selectsState(o, v1alpha1.CoreStored) {
		return false
	}
	if s.gaps != nil && apierrors.IsForbidden(err) && !selectsOnlyDumps(o) {
		s.gaps.CrashesForbidden = true
	}
	return true
}

// WatchCrashes returns the changes of the PodCrashes that match o. It returns those of CoreDumps
// if o selects only dumps, or if the server or the role lacks podcrashes.
func (s *Session) WatchCrashes(ctx context.Context, namespace string, o metav1.ListOptions) (watch.Interface, error) {
	api := s.Dumps.CoredumpV1alpha1()
	if !selectsOnlyDumps(o) || !selectsState(o, v1alpha1.CoreStored) {
		if w, err := api.PodCrashes(namespace).Watch(ctx, o); !s.dumpsRemain(o, err) {
			return w, err
		}
	}
	_, o = splitFields(o, coreState)
	return api.CoreDumps(namespace).Watch(ctx, o)
}

// splitFields returns the terms of o's field selector that have one of some names, and o without
// them. An invalid selector remains in o, so that the server explains it.
func splitFields(o metav1.ListOptions, names ...string) (fields.Selector, metav1.ListOptions) {
	all, err := fields.ParseSelector(o.FieldSelector)
	if err != nil {
		return fields.Everything(), o
	}
	part := func(named bool) fields.Selector {
		selector, _ := all.Transform(func(field, value string) (string, string, error) { // cannot fail
			if slices.Contains(names, field) != named {
				return "", "", nil // removes the term
			}
			return field, value, nil
		})
		return selector
	}
	o.FieldSelector = part(false).String()
	return part(true), o
}
