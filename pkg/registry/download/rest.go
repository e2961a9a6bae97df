// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"context"
	"net/http"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

var (
	_ rest.Storage         = (*REST)(nil)
	_ rest.Connecter       = (*REST)(nil)
	_ rest.StorageMetadata = (*REST)(nil)
)

// REST implements the subresources dump and proxy of a resource. Both return the same data.
type REST struct {
	Server   *Server
	Resource schema.GroupResource
	NewFunc  func() runtime.Object
	// Params are the query parameters that the resource supports in addition to format.
	Params []string
	// Select returns the dumps of the named object that match the query and that the user can see.
	// There must be at least one.
	Select func(ctx context.Context, name string, q Query) ([]*v1alpha1.CoreDump, error)
}

// New implements rest.Storage.
func (r *REST) New() runtime.Object { return r.NewFunc() }

// Destroy implements rest.Storage.
func (*REST) Destroy() {}

// ConnectMethods implements rest.Connecter. For RBAC, both methods are the verb get.
func (*REST) ConnectMethods() []string { return []string{http.MethodGet, http.MethodHead} }

// NewConnectOptions implements rest.Connecter. There is no options type, because parseQuery parses
// the query.
func (*REST) NewConnectOptions() (runtime.Object, bool, string) { return nil, false, "" }

// Connect implements rest.Connecter.
func (r *REST) Connect(
	ctx context.Context, name string, _ runtime.Object, responder rest.Responder,
) (http.Handler, error) {
	namespace := request.NamespaceValue(ctx)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		t := &transfer{REST: r, namespace: namespace, name: name, start: time.Now(), format: Format{Name: "none"}}
		// The context of the request does not contain the namespace, unlike the one of Connect.
		req = req.WithContext(request.WithNamespace(req.Context(), namespace))
		err := t.serve(w, req)
		t.logResult(req.Context(), err)
		switch {
		case err == nil:
		case t.committed:
			// The response has begun, so only an aborted connection can report the error. The
			// generic API server passes this panic to net/http.
			panic(http.ErrAbortHandler)
		default:
			responder.Error(err)
		}
	}), nil
}

// ProducesMIMETypes implements rest.StorageMetadata.
func (*REST) ProducesMIMETypes(string) []string {
	var types []string
	for _, f := range formats {
		if !slices.Contains(types, f.MediaType) {
			types = append(types, f.MediaType)
		}
	}
	return types
}

// ProducesObject implements rest.StorageMetadata.
func (*REST) ProducesObject(string) any { return "" }
