// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package inflight

import (
	"context"
	"errors"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/handlers/negotiation"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"

	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/util/budget"
)

// requestMemory is the memory of a get or list in addition to its objects: a page of keys, and the
// records that it reads ahead.
const requestMemory = 2 << 20

// The memory of the objects of a list and of its response, in multiples of their size as JSON.
const (
	streamedFactor  = 1.5  // JSON and CBOR, which are encoded object by object
	convertedFactor = 5.0  // tables and metadata
	prettyFactor    = 12.0 // indented JSON
	yamlFactor      = 80.0
)

// factorKey is the key of the factor in the context of a request. The generic API server does not
// pass the encoding to the storages of resources.
type factorKey struct{}

// WithMemory reserves the memory that each get and list needs, or responds with status 429.
// Downloads and watches have their own limits.
func WithMemory(handler http.Handler, b *budget.Budget, codecs runtime.NegotiatedSerializer) http.Handler {
	handler = withURLMemory(handler, b, codecs)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		ctx := req.Context()
		if info, ok := request.RequestInfoFrom(ctx); ok && readsObjects(info) {
			memory := b.Begin(info.Namespace)
			defer memory.Release()
			if err := memory.Wait(ctx, requestMemory); err != nil {
				responsewriters.ErrorNegotiated(apistatus.TooMany("%v; try again later", err), codecs, schema.GroupVersion{Version: "v1"}, w, req)
				return
			}
			req = req.WithContext(context.WithValue(ctx, factorKey{}, factorOf(req, codecs)))
		}
		handler.ServeHTTP(w, req)
	})
}

// readsObjects reports whether a request is a get or a list of a resource, or a get of a log.
func readsObjects(info *request.RequestInfo) bool {
	inMemory := info.Subresource == "" || info.Subresource == "log"
	return info.IsResourceRequest && inMemory && info.Verb != "watch"
}

// anyKind accepts tables and all other kinds of responses.
type anyKind struct {
	negotiation.EndpointRestrictions
}

func (anyKind) AllowsMediaTypeTransform(string, string, *schema.GroupVersionKind) bool { return true }

// factorOf returns the factor for the response to a request.
func factorOf(req *http.Request, codecs runtime.NegotiatedSerializer) float64 {
	_, info, _ := negotiation.NegotiateOutputMediaType(req, codecs, anyKind{negotiation.DefaultEndpointRestrictions})
	switch accept := req.Header.Get("Accept"); {
	case strings.Contains(accept, "yaml"):
		return yamlFactor
	case info.Serializer == info.PrettySerializer || strings.Contains(accept, "pretty"):
		return prettyFactor
	case strings.Contains(accept, "as="):
		return convertedFactor
	}
	return streamedFactor
}

// ListMemory returns a function that reserves the memory for an object of a list, until ctx, the
// context of the request, ends. size is that of the object as JSON. The function returns a Status
// error if the list is too large, or if other requests use the memory.
func ListMemory(ctx context.Context, b *budget.Budget) (reserve func(size int64) error) {
	memory := b.Begin(request.NamespaceValue(ctx))
	context.AfterFunc(ctx, memory.Release)
	return func(size int64) error {
		err := memory.Grow(memoryOf(ctx, size))
		switch {
		case errors.Is(err, budget.ErrTooLarge):
			return listTooLarge()
		case errors.Is(err, budget.ErrBusy):
			return apistatus.TooMany("%v; try again later, or request pages with the parameter limit", err)
		}
		return err
	}
}

// CheckListSize returns a Status error if objects of that size can never fit; see ListMemory.
func CheckListSize(ctx context.Context, b *budget.Budget, size int64) error {
	if memoryOf(ctx, size) > b.Max() {
		return listTooLarge()
	}
	return nil
}

func memoryOf(ctx context.Context, size int64) int64 {
	factor, _ := ctx.Value(factorKey{}).(float64)
	return int64(float64(size) * max(factor, streamedFactor))
}

func listTooLarge() error {
	return apierrors.NewRequestEntityTooLargeError(budget.ErrTooLarge.Error() + "; request the list in pages with the parameter limit")
}
