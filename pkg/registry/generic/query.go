// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package generic

import (
	"context"
	"slices"
	"strings"

	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apiserver/pkg/endpoints/request"

	"example.io/coredump/pkg/storage"
)

// Query contains the options of a list or watch.
type Query struct {
	Options *metainternalversion.ListOptions
	// Scope contains all objects that match. Resources narrow it by their field selectors, so that
	// fewer records are read.
	Scope storage.Scope
	// FixedFields is true if a modified object keeps the values of its selectable fields.
	FixedFields bool

	labels labels.Selector
	fields fields.Selector
	// computed is true if the selector has a field that is not stored; see complete.
	computed bool
}

// NewQuery returns the Query for the request of ctx.
func NewQuery(ctx context.Context, opts *metainternalversion.ListOptions) Query {
	q := Query{
		Options: opts, Scope: storage.Scope{Namespace: request.NamespaceValue(ctx)},
		labels: labels.Everything(), fields: fields.Everything(),
	}
	if opts.LabelSelector != nil {
		q.labels = opts.LabelSelector
	}
	if opts.FieldSelector != nil {
		q.fields = opts.FieldSelector
		q.computed = slices.ContainsFunc(q.fields.Requirements(), func(r fields.Requirement) bool {
			return r.Field == "status.workload" || r.Field == "status.group"
		})
	}
	if ns := q.Field("metadata.namespace"); q.Scope.Namespace == "" && storage.ValidNamespace(ns) {
		q.Scope.Namespace = ns
	}
	return q
}

// InPod returns a query for dumps or crashes. Its scope is as narrow as the field selector allows.
func (q Query) InPod() Query {
	scope := &q.Scope
	if scope.Namespace == "" {
		return q
	}
	if name := q.Field("metadata.name"); name != "" {
		key, err := storage.ParseName(scope.Namespace, name)
		if err != nil {
			key = storage.Key{Namespace: scope.Namespace, Pod: "."} // invalid, so the scope is empty
		}
		*scope = storage.ScopeOf(key)
		return q
	}
	if pod := q.Field("spec.podName"); storage.ValidPod(pod) {
		scope.Pod = pod
		if container := q.Field("spec.containerName"); storage.ValidContainer(container) {
			scope.Container = container
		}
	}
	return q
}

// Field returns the value that the field selector requires for a field. It returns "" if other
// values also match.
func (q Query) Field(name string) string {
	value, _ := q.fields.RequiresExactMatch(name)
	return strings.Clone(value) // keys of caches must not keep the whole query in memory
}

// Matches reports whether an object with these labels and fields matches the selectors.
func (q Query) Matches(l labels.Set, f fields.Set) bool {
	return q.labels.Matches(l) && q.fields.Matches(f)
}
