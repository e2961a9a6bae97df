// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package generic

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// paramStacks is a query parameter of lists. With the value false, the objects contain no stacks
// and modules, which are most of their size.
const paramStacks = "stacks"

// parametersKey is the key of the query parameters in the context of a request.
type parametersKey struct{}

// WithParameters adds the query parameters to the context of a request, because the generic API
// server does not pass unknown ones to the storages of resources. Tables can be partial. They
// contain no stacks, unless they contain whole objects.
func WithParameters(handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if info, ok := request.RequestInfoFrom(req.Context()); ok {
			// Both are parts of the URL, which keys of caches must not keep in memory.
			copied := *info
			copied.Namespace = strings.Clone(info.Namespace)
			copied.Name = strings.Clone(info.Name)
			req = req.WithContext(request.WithRequestInfo(req.Context(), &copied))
		}
		query := req.URL.Query()
		isTable := strings.HasPrefix(req.Header.Get("Accept"), "application/json;as=Table;")
		if isTable {
			query.Set(v1alpha1.ParamPartial, cmp.Or(query.Get(v1alpha1.ParamPartial), "true"))
		}
		if isTable && query.Get("includeObject") != string(metav1.IncludeObject) {
			query.Set(paramStacks, cmp.Or(query.Get(paramStacks), "false"))
		}
		handler.ServeHTTP(w, req.WithContext(context.WithValue(req.Context(), parametersKey{}, query)))
	})
}

// Stacks reports whether the request for a list asks for objects with stacks, which is the default.
func Stacks(ctx context.Context) (bool, error) { return parameter(ctx, paramStacks, true) }

// parameter returns the value of a query parameter of the request, or a Status error.
func parameter(ctx context.Context, name string, byDefault bool) (bool, error) {
	query, _ := ctx.Value(parametersKey{}).(url.Values)
	if query.Get(name) == "" {
		return byDefault, nil
	}
	value, err := strconv.ParseBool(query.Get(name))
	if err != nil {
		return false, apierrors.NewBadRequest("invalid parameter " + name + ": must be true or false")
	}
	return value, nil
}
