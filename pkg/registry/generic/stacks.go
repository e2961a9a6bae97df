// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package generic

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// paramStacks is a query parameter of lists. With the value false, the objects contain no stacks
// and modules, which are most of their size.
const paramStacks = "stacks"

// stacksKey is the key of the value of paramStacks in the context of a request.
type stacksKey struct{}

// WithStacksParameter adds paramStacks to the context of a request, because the generic API server
// does not pass unknown parameters to the storages of resources. Tables contain no stacks, unless
// they contain whole objects.
func WithStacksParameter(handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		query := req.URL.Query()
		value := query.Get(paramStacks)
		isTable := strings.HasPrefix(req.Header.Get("Accept"), "application/json;as=Table;")
		if isTable && query.Get("includeObject") != string(metav1.IncludeObject) {
			value = cmp.Or(value, "false")
		}
		if value != "" {
			req = req.WithContext(context.WithValue(req.Context(), stacksKey{}, value))
		}
		handler.ServeHTTP(w, req)
	})
}

// Stacks reports whether the request for a list asks for objects with stacks, which is the default.
func Stacks(ctx context.Context) (bool, error) {
	value, ok := ctx.Value(stacksKey{}).(string)
	if !ok {
		return true, nil
	}
	stacks, err := strconv.ParseBool(value)
	if err != nil {
		return false, apierrors.NewBadRequest("invalid parameter stacks: must be true or false")
	}
	return stacks, nil
}
