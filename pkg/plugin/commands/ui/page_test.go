// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/test/required"
)

// pageAt returns the content of a page about the namespace shop. With -artifacts, it saves it.
func pageAt(c *clustertest.Cluster, path string) string {
	s := pages.NewServer(dataOf(c, "shop"), "127.0.0.1:1", "", c.App().Now)
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, s.URL(path), nil))
	file, err := os.CreateTemp(c.ArtifactDir(), "*.html")
	required.NoError(c, err)
	defer file.Close()
	_, err = file.Write(w.Body.Bytes())
	required.NoError(c, err)
	_, body, _ := strings.Cut(w.Body.String(), "<main>")
	body, _, _ = strings.Cut(body, "</main>")
	return body
}

// linkIn returns the path of the first link with a text in its label.
func linkIn(t *testing.T, page, label string) string {
	t.Helper()
	m := regexp.MustCompile(`<a href="/[^/]*/([^"]*)">[^<]*` + regexp.QuoteMeta(label)).FindStringSubmatch(page)
	if m == nil {
		t.Fatalf("want a link with the text %q in the page:\n%s", label, page)
	}
	return html.UnescapeString(m[1])
}

// groupOf adds the group of a record as the API server builds it.
func groupOf(c *clustertest.Cluster, record *v1alpha1.PodCrash) *v1alpha1.CrashGroup {
	var set crashgroup.Set
	for i := range c.Crashes {
		if other := &c.Crashes[i]; crashgroup.Name(other) == crashgroup.Name(record) {
			set.Add(other.Name[strings.LastIndexByte(other.Name, '.')+1:], other)
		}
	}
	g := &set.Groups()[0].CrashGroup
	c.Groups = append(c.Groups, *g)
	return g
}
