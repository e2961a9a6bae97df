// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	authorizationclient "k8s.io/client-go/kubernetes/typed/authorization/v1"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/ktesting"

	"example.io/coredump/test/required"
)

func TestWarningsOfOldClustersAboutSelectorsAreNotLogged(t *testing.T) {
	t.Parallel()
	const other = "this API is deprecated"
	oldCluster := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for _, text := range []string{
			`unknown field "spec.resourceAttributes.fieldSelector"`, `unknown field "spec.resourceAttributes.labelSelector"`, other,
		} {
			w.Header().Add("Warning", fmt.Sprintf("299 - %q", text))
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, "{}")
	}))
	oldCluster.Start()
	NewGenericConfig()
	client, err := authorizationclient.NewForConfig(&rest.Config{Host: oldCluster.URL})
	required.NoError(t, err)
	log := ktesting.NewLogger(t, ktesting.NewConfig(ktesting.BufferLogs(true), ktesting.Verbosity(0)))
	_, err = client.SubjectAccessReviews().Create(klog.NewContext(t.Context(), log), &authorizationv1.SubjectAccessReview{}, metav1.CreateOptions{})
	required.NoError(t, err)
	logged := log.GetSink().(ktesting.Underlier).GetBuffer().String()
	if strings.Contains(logged, "Selector") || !strings.Contains(logged, other) {
		t.Errorf("the log is %q, want only the warning %q", logged, other)
	}
}
