// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"encoding/base64"
	"strings"
	"testing"
	"time"

	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// A client can cause a pause with a short timeout, and decode the token.
func TestPausedPageDoesNotNameADumpOfAFormerNamespace(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		s.put("shop", "secret-0", "app", 1, nil, func(d *v1alpha1.CoreDump) { d.Spec.NamespaceUID = "shop-0" })
		own := s.put("shop", "web-0", "app", 2, nil)
		s.bucket.Bucket = &storagetest.Faulty{Bucket: s.bucket.Bucket, Before: func(op storagetest.Op, _ string) error {
			if op == storagetest.OpOpen {
				time.Sleep(40 * time.Second)
			}
			return nil
		}}
		tenant := request.WithUser(request.WithNamespace(t.Context(), "shop"), &user.DefaultInfo{Name: "dev"})
		tenant = request.WithRequestInfo(tenant, &request.RequestInfo{IsResourceRequest: true, Verb: "list", Namespace: "shop"})
		for _, resource := range []string{"coredumps", "podcrashes"} {
			ctx, cancel := context.WithTimeout(tenant, time.Minute)
			page, err := s.replica()[resource].(rest.Lister).List(ctx, &metainternalversion.ListOptions{Limit: 500})
			cancel()
			required.NoError(t, err)
			token, err := base64.RawURLEncoding.DecodeString(page.(metav1.ListInterface).GetContinue())
			required.NoError(t, err)
			if !strings.Contains(string(token), own.Record()) {
				t.Errorf("%s: the token is %s, want a pause after the visible dump %s", resource, token, own.Record())
			}
		}
	})
}
