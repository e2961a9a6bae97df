// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"

	"example.io/coredump/test/required"
)

// cloudExtra is the attribute by which the imitated cloud knows its users.
const cloudExtra = "cloud.example.com/id"

// cloudUser is a user of an imitated cloud. Its name is also its token.
type cloudUser struct {
	name string
	// allowed contains what the cloud lets the user read: a resource of Kubernetes, such as
	// pods/log, or "foreign" for all in other API groups, whatever their subresource.
	allowed []string
	// strict makes the cloud deny each request that lacks the extra attribute.
	strict bool
	// restricted makes it deny each request that has the attribute, as for a restricted token.
	restricted bool
}

// cloud imitates the webhooks of GKE and AKS, according to their documentation.
type cloud []cloudUser

// start starts the webhook, and returns its kubeconfig.
func (c cloud) start(t *testing.T) string {
	t.Helper()
	server := httptest.NewTestServer(t, c)
	server.StartTLS()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	required.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	return tokenConfig(t, server.URL, ca, "kube-apiserver")
}

// tokenConfig returns a kubeconfig with a bearer token.
func tokenConfig(t *testing.T, server, ca, token string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "kubeconfig")
	required.NoError(t, os.WriteFile(name, fmt.Appendf(nil, `{apiVersion: v1, kind: Config, current-context: c,
		contexts: [{name: c, context: {cluster: c, user: u}}], users: [{name: u, user: {token: %q}}],
		clusters: [{name: c, cluster: {server: %q, certificate-authority: %q}}]}`, token, server, ca), 0o600))
	return name
}

// ServeHTTP answers a TokenReview or a SubjectAccessReview.
func (c cloud) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	var token authenticationv1.TokenReview
	var access authorizationv1.SubjectAccessReview
	if json.Unmarshal(body, &token) != nil || json.Unmarshal(body, &access) != nil {
		http.Error(w, "invalid review", http.StatusBadRequest)
		return
	}
	for _, u := range c {
		if u.name == token.Spec.Token {
			token.Status.Authenticated = true
			token.Status.User.Username = u.name
			token.Status.User.Extra = map[string]authenticationv1.ExtraValue{cloudExtra: {u.name}}
		}
		if u.name == access.Spec.User && access.Spec.ResourceAttributes != nil {
			access.Status = u.authorize(access.Spec.ResourceAttributes, access.Spec.Extra[cloudExtra] != nil)
		}
	}
	if token.Kind == "TokenReview" {
		_ = json.NewEncoder(w).Encode(token)
	} else {
		_ = json.NewEncoder(w).Encode(access)
	}
}

func (u cloudUser) authorize(r *authorizationv1.ResourceAttributes, identified bool) (s authorizationv1.SubjectAccessReviewStatus) {
	resource := path.Join(r.Resource, r.Subresource)
	if strings.Contains(r.Group, ".") && !strings.HasSuffix(r.Group, ".k8s.io") {
		resource = "foreign"
	}
	reads := slices.Contains([]string{"get", "list", "watch"}, r.Verb)
	s.Denied = u.strict && !identified || u.restricted && identified
	s.Allowed = !s.Denied && identified && reads && slices.Contains(u.allowed, resource)
	if s.Allowed {
		s.Reason = "access granted by IAM permissions."
	}
	return s
}
