// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"strings"
	"testing"

	"k8s.io/apiserver/pkg/authorization/authorizer"
)

// The integration tests imitate more users, with a real kube-apiserver.
func TestCloudRoleWithoutSecretsGetsNoMemory(t *testing.T) {
	t.Parallel()
	f := start(t, func(c *Config) {
		c.Generic.Authorization.Authorizer = authorizer.AuthorizerFunc(
			func(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
				unknownToTheCloud := a.GetSubresource() == "dump" && a.GetUser().GetUID() == ""
				if unknownToTheCloud || a.GetResource() == "secrets" {
					return authorizer.DecisionNoOpinion, "", nil
				}
				return authorizer.DecisionAllow, "access granted by IAM permissions.", nil
			})
	})
	name := f.put("shop", "web-0", "app", 1, []byte("core")).Name()
	if code, _, body := f.try("viewer", "GET", shopDumps+"/"+name); code != 200 {
		t.Errorf("GET of the description = %d %s, want 200", code, body)
	}
	code, _, body := f.try("viewer", "GET", shopDumps+"/"+name+"/dump")
	if code != 403 || !strings.Contains(string(body), "bind the ClusterRole coredump-downloader") {
		t.Errorf("GET dump = %d %s, want 403 with the role to bind", code, body)
	}
}
