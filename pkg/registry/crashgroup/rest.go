// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package crashgroup implements the REST storage of the resource crashgroups. Groups are not
// stored: they are computed from the history and from the crashes since then. They exist only for
// current namespaces, and do not count crashes of an earlier namespace with the same name.
package crashgroup

import (
	"context"
	"errors"

	"example.io/coredump/pkg/crash/crashgroup"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/registry/generic"
	"example.io/coredump/pkg/storage"
)

var _ generic.Storage = (*REST)(nil)

// REST implements get, list and watch. Lists are sorted by namespace and name. It is safe for
// concurrent use.
type REST struct {
	generic.REST[v1alpha1.CrashGroup]
	reader *Reader
}

// NewREST returns the storage for the resource. reader is that of the store.
func NewREST(store generic.Store[v1alpha1.CrashGroup], reader *Reader) *REST {
	store.Resource = v1alpha1.Resource("crashgroups")
	store.KeysHaveUID = true
	return &REST{
		reader:    reader,
		Store:     store,
		Singular:  "crashgroup",
		ShortName: "cgrp",
		ToList: func(meta metav1.ListMeta, items []v1alpha1.CrashGroup) runtime.Object {
			return &v1alpha1.CrashGroupList{ListMeta: meta, Items: items}
		},
		ToTable: func(obj, options runtime.Object) (*metav1.Table, error) {
			return table.New(obj, options, table.CrashGroupColumns, store.Now())
		},
		Attributes: func(g *v1alpha1.CrashGroup) (labels.Set, fields.Set) {
			return g.Labels, v1alpha1.SelectableGroupFields(g)
		},
		Prepare: func(q generic.Query) generic.Query {
			q.FixedFields = true // a new crash modifies its group, but not these fields
			if q.Scope.Namespace != "" {
				q.Scope.Workload = q.Field("spec.workload")
				if name := q.Field("spec.workload.name"); name != "" {
					q.Scope.Workload = crashgroup.AnyKind(name)
				}
			}
			return q
		},
	}
}

// Get implements rest.Getter. If no group has the name, it returns the group that has replaced it.
func (r *REST) Get(ctx context.Context, name string, _ *metav1.GetOptions) (runtime.Object, error) {
	g, err := r.named(ctx, name)
	if errors.Is(err, storage.ErrNotFound) {
		var current string
		if current, err = r.reader.currentName(ctx, request.NamespaceValue(ctx), name); err == nil {
			g, err = r.named(ctx, current)
		}
	}
	if err != nil {
		return nil, r.Status(ctx, err, name)
	}
	return generic.Served(g), nil
}

// named returns a group that the user can see, or storage.ErrNotFound.
func (r *REST) named(ctx context.Context, name string) (*v1alpha1.CrashGroup, error) {
	for l, err := range r.Select(ctx, generic.Selection[v1alpha1.CrashGroup]{
		Scope: storage.Scope{Namespace: request.NamespaceValue(ctx), Workload: crashgroup.WorkloadOfName(name)},
		Match: func(g *v1alpha1.CrashGroup) bool { return g.Name == name },
	}) {
		return l.Record, err
	}
	return nil, storage.ErrNotFound
}
