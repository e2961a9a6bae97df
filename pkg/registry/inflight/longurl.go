// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package inflight

import (
	"errors"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"

	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/util/budget"
)

const (
	// shortURL is the length of a URL that the fixed memory of a request covers.
	shortURL = 2 << 10
	// urlCopies is the number of copies of its URL that a request keeps.
	urlCopies = 4
	// termMemory is the memory for a parsed parameter or term of a selector, in bytes.
	termMemory = 300
)

// withURLMemory reserves the memory for a long URL until its request ends. A URL can have a
// megabyte, and its parsed selectors need many times as much.
func withURLMemory(handler http.Handler, b *budget.Budget, codecs runtime.NegotiatedSerializer) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if info, ok := request.RequestInfoFrom(req.Context()); ok && len(req.RequestURI) > shortURL {
			memory := b.Lasting().Begin(info.Namespace) // the request can be a watch or a download
			defer memory.Release()
			if err := reserveURL(req, memory); err != nil {
				responsewriters.ErrorNegotiated(err, codecs, schema.GroupVersion{Version: "v1"}, w, req)
				return
			}
		}
		handler.ServeHTTP(w, req)
	})
}

// reserveURL returns a Status error if the URL of a request does not fit into the memory.
func reserveURL(req *http.Request, memory *budget.Reservation) error {
	query := req.URL.Query()
	terms := len(query) + strings.Count(query.Get("labelSelector"), ",") + strings.Count(query.Get("fieldSelector"), ",")
	switch err := memory.Wait(req.Context(), int64(urlCopies*len(req.RequestURI)+termMemory*terms)); {
	case errors.Is(err, budget.ErrTooLarge):
		return apierrors.NewRequestEntityTooLargeError(err.Error() + "; use shorter selectors")
	case err != nil:
		return apistatus.TooMany("%v; try again later, or use shorter selectors", err)
	}
	return nil
}
