// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

const host = "127.0.0.1:8001"

// failing is a cluster that returns an error for each read.
type failing struct {
	*cluster
	err error
}

func (f failing) Groups(context.Context, bool) (Groups, error) { return Groups{}, f.err }

func newServer(c Cluster) *Server {
	return NewServer(c, host, "prod-eu", func() time.Time { return now })
}

// get sends a request as a browser does when the user opens a link.
func get(s *Server, method, url string, change func(r *http.Request)) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, url, nil)
	r.Header.Set("Sec-Fetch-Site", "none")
	if change != nil {
		change(r)
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

func TestServerServesThePages(t *testing.T) {
	c := newCluster(bugs[0])
	s := newServer(c)
	g, crashes := c.find(t, "shop::Cart::total")
	for path, want := range map[string]string{
		"":                                      "359 crashes in 1 group",
		"?filter=+":                             "359 crashes in 1 group (",
		"?filter=nothing":                       "No crash matches the filter.",
		GroupPath(g.Namespace, g.Name):          "Crashes per 5 minutes",
		CrashPath(g.Namespace, crashes[0].Name): "End of the log",
	} {
		w := get(s, "GET", s.URL(path), nil)
		if w.Code != http.StatusOK {
			t.Errorf("%q: status %d", path, w.Code)
		}
		contains(t, w.Body.String(), want)
		if policy := w.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'; ") || !strings.HasSuffix(policy, "frame-ancestors 'none'") {
			t.Errorf("%q: policy %q", path, policy)
		}
	}
}

func TestServerRefusesOtherRequests(t *testing.T) {
	s := newServer(newCluster(bugs[0]))
	header := func(name, value string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(name, value) }
	}
	for name, test := range map[string]struct {
		method, url string
		change      func(*http.Request)
		status      int
	}{
		"the user":                {"GET", s.URL(""), nil, 200},
		"a link in the page":      {"GET", s.URL(""), header("Sec-Fetch-Site", "same-origin"), 200},
		"an old browser":          {"GET", s.URL(""), func(r *http.Request) { r.Header.Del("Sec-Fetch-Site") }, 200},
		"DNS rebinding":           {"GET", s.URL(""), func(r *http.Request) { r.Host = "attacker.example.com:8001" }, 403},
		"localhost":               {"GET", s.URL(""), func(r *http.Request) { r.Host = "localhost:8001" }, 403},
		"another port":            {"GET", s.URL(""), func(r *http.Request) { r.Host = "127.0.0.1" }, 403},
		"another site":            {"GET", s.URL(""), header("Sec-Fetch-Site", "cross-site"), 403},
		"a server on the machine": {"GET", s.URL(""), header("Sec-Fetch-Site", "same-site"), 403},
		"script of another site":  {"GET", s.URL(""), header("Origin", "https://attacker.example.com"), 403},
		"no token":                {"GET", "http://" + host + "/", nil, 403},
		"a wrong token":           {"GET", "http://" + host + "/" + strings.Repeat("A", 26) + "/", nil, 403},
		"a path of the API":       {"GET", s.URL("api/v1/secrets"), nil, 404},
		"an invalid namespace":    {"GET", s.URL("group/..%2f..%2fsecrets/x"), nil, 404},
		"an invalid name":         {"GET", s.URL("crash/shop/..%2f..%2f..%2fsecrets"), nil, 404},
		"a write":                 {"POST", s.URL(""), nil, 405},
		"a deletion":              {"DELETE", s.URL(""), nil, 405},
	} {
		if w := get(s, test.method, test.url, test.change); w.Code != test.status {
			t.Errorf("%s: status %d, want %d", name, w.Code, test.status)
		} else if w.Code == 403 && strings.Contains(w.Body.String(), "cart.cpp") {
			t.Errorf("%s: the page shows crashes", name)
		}
	}
}

// TestCrashIsCurrent checks that the page of a group shows new crashes, and compares them with
// other groups, without another list of all groups.
func TestCrashIsCurrent(t *testing.T) {
	c := shop()
	s := newServer(c)
	g, _ := c.find(t, "scale_avx512")
	path := GroupPath(g.Namespace, g.Name)
	contains(t, get(s, "GET", s.URL(path), nil).Body.String(), "182 crashes", "Node worker-17")
	current := *c
	current.groups = []v1alpha1.CrashGroup{*g.DeepCopy()}
	current.groups[0].Status.Count = 77
	s.cluster = &current
	contains(t, get(s, "GET", s.URL(path), nil).Body.String(), "77 crashes", "Node worker-17")
	contains(t, get(s, "GET", s.URL(""), nil).Body.String(), "77 crashes in 1 group")
}

// TestTicketIsValidOnce checks the address that other users of the machine can read.
func TestTicketIsValidOnce(t *testing.T) {
	s := newServer(newCluster(bugs[0]))
	if w := get(s, "GET", s.TicketURL("group/shop/x"), nil); w.Code != http.StatusSeeOther || w.Header().Get("Location") != s.URL("group/shop/x") {
		t.Errorf("the first request: status %d, location %q", w.Code, w.Header().Get("Location"))
	}
	if w := get(s, "GET", s.TicketURL(""), nil); w.Code != http.StatusForbidden || w.Header().Get("Location") != "" {
		t.Errorf("the second request: status %d", w.Code)
	}
}

func TestServerExplainsErrors(t *testing.T) {
	since138 := metav1.Status{Code: 404, Reason: metav1.StatusReasonNotFound, Message: "404 page not found"}
	groups := v1alpha1.Resource("crashgroups")
	for _, test := range []struct {
		err    error
		status int
		want   string
	}{
		{apierrors.NewForbidden(groups, "", errors.New("<b>no</b>")), 403, "coredump-viewer"},
		{apierrors.NewUnauthorized("expired"), 401, "Log in"},
		{apierrors.NewNotFound(groups, "x"), 404, "does not exist"},
		{apierrors.NewGenericServerResponse(404, "get", groups, "", "404 page not found", 0, true), 404, "does not have the coredump API"},
		{apierrors.FromObject(&since138), 404, "does not have the coredump API"},
		{errors.New("connection refused"), 502, "connection refused"},
	} {
		s := newServer(failing{newCluster(bugs[0]), test.err})
		w := get(s, "GET", s.URL(""), nil)
		if w.Code != test.status {
			t.Errorf("%v: status %d, want %d", test.err, w.Code, test.status)
		}
		contains(t, w.Body.String(), test.want)
	}
}
