// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestAdviceOfABusyServerIsShownDuringRetries(t *testing.T) {
	c := clustertest.New(t, Command)
	addCrashes(c, "loop", 1, 0)
	status := apierrors.NewTooManyRequests("select a workload", 0).Status()
	status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
	refusals := 3
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if refusals == 0 || !strings.HasSuffix(r.URL.Path, "/podcrashes") {
			return false
		}
		refusals--
		w.Header().Set("Retry-After", "0")
		w.Header().Set("Content-Type", runtime.ContentTypeCBOR)
		w.WriteHeader(http.StatusTooManyRequests)
		return cbor.NewSerializer(nil, nil).Encode(&status, w) == nil
	}
	c.Expect(0, []string{"loop-0."}, "list")
	if want := "warning: the server is busy: select a workload\n"; c.Err.String() != want {
		t.Errorf("got %q, want %q", &c.Err, want)
	}
}
