// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package inflight

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/endpoints/request"

	"example.io/coredump/pkg/util/budget"
)

func TestLongSelectorsNeedTheBudget(t *testing.T) {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, metav1.Unversioned)
	for _, verb := range []string{"list", "watch"} {
		for terms, want := range map[int]int{50_000: http.StatusOK, 400_000: http.StatusRequestEntityTooLarge} {
			b := budget.New(64 << 20)
			api := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				if _, reserved, _ := b.Usage(); reserved < int64(terms)*100 {
					t.Errorf("a %s with %d terms has reserved %d bytes, want at least 100 for each", verb, terms, reserved)
				}
			})
			ctx := request.WithRequestInfo(t.Context(), &request.RequestInfo{IsResourceRequest: true, Verb: verb, Namespace: "shop"})
			req := httptest.NewRequestWithContext(ctx, "GET", "/?labelSelector=a"+strings.Repeat("%2Ca", terms), nil)
			w := httptest.NewRecorder()
			WithMemory(api, b, serializer.NewCodecFactory(scheme)).ServeHTTP(w, req)
			if _, reserved, _ := b.Usage(); w.Code != want || reserved != 0 {
				t.Errorf("a %s with %d terms has the status %d and leaves %d bytes, want %d and 0", verb, terms, w.Code, reserved, want)
			}
		}
	}
}
