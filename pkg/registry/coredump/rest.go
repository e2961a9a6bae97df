// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package coredump implements the REST storage of the resource coredumps and its subresources.
package coredump

import (
	"cmp"
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/registry/download"
	"example.io/coredump/pkg/registry/generic"
	"example.io/coredump/pkg/storage"
)

var _ generic.Storage = (*REST)(nil)

// REST implements get, list and watch. It does not implement delete: the namespace controller would
// call it, but dumps must outlive their namespaces. The program gc deletes dumps. REST is safe for
// concurrent use.
type REST struct {
	generic.REST[v1alpha1.CoreDump]
}

// NewREST returns the storage for the resource. Lists are sorted by key.
func NewREST(store generic.Store[v1alpha1.CoreDump]) *REST {
	store.Resource = v1alpha1.Resource("coredumps")
	return &REST{generic.REST[v1alpha1.CoreDump]{
		Store:      store,
		Singular:   "coredump",
		ShortName:  "cdump",
		InCategory: true,
		ToList: func(meta metav1.ListMeta, items []v1alpha1.CoreDump) runtime.Object {
			return &v1alpha1.CoreDumpList{ListMeta: meta, Items: items}
		},
		ToTable: func(obj, options runtime.Object) (*metav1.Table, error) {
			return table.New(obj, options, table.CoreDumpColumns, store.Now())
		},
		Attributes: func(d *v1alpha1.CoreDump) (labels.Set, fields.Set) {
			return d.Labels, v1alpha1.SelectableFields(d)
		},
		Prepare: generic.Query.InPod,
		Summary: func(d *v1alpha1.CoreDump) (**v1alpha1.CrashSummary, string) {
			return &d.Status.Summary, d.Spec.Process.SignalName
		},
	}}
}

// Get implements rest.Getter.
func (r *REST) Get(ctx context.Context, name string, _ *metav1.GetOptions) (runtime.Object, error) {
	d, err := r.find(ctx, name)
	if err != nil {
		return nil, r.Status(ctx, err, name)
	}
	return generic.Served(d), nil
}

// find returns the dump with the name if the user can see it.
func (r *REST) find(ctx context.Context, name string) (*v1alpha1.CoreDump, error) {
	key, err := storage.ParseName(request.NamespaceValue(ctx), name)
	if err != nil {
		return nil, cmp.Or(r.podHint(ctx, name), err)
	}
	return r.Find(ctx, key)
}

// podHint returns an error with a hint about coredumpendpoints if there is a pod of that name with
// dumps that the user can see. Otherwise it returns nil.
func (r *REST) podHint(ctx context.Context, name string) error {
	if !storage.ValidPod(name) {
		return nil
	}
	pod := generic.Selection[v1alpha1.CoreDump]{Scope: storage.Scope{Namespace: request.NamespaceValue(ctx), Pod: name}, Limit: 1}
	for _, err := range r.Select(ctx, pod) {
		if err != nil {
			return err
		}
		return apistatus.NotFound(r.Resource, name, fmt.Sprintf(
			"%[1]s is a pod: see coredumpendpoints; --field-selector spec.podName=%[1]s lists its core dumps", name))
	}
	return nil
}

// NewDownloadREST returns the storage for the subresources dump and proxy.
func (r *REST) NewDownloadREST(server *download.Server) *download.REST {
	return &download.REST{
		Server: server, Resource: r.Resource, NewFunc: r.New,
		Params: []string{download.ParamModule},
		Select: func(ctx context.Context, name string, _ download.Query) ([]*v1alpha1.CoreDump, error) {
			d, err := r.find(ctx, name)
			if err != nil {
				return nil, err
			}
			return []*v1alpha1.CoreDump{d}, nil
		},
	}
}
