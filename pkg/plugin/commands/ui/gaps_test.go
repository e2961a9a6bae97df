// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
)

func TestPageNamesANamespaceWhileItIsSkipped(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Groups = []v1alpha1.CrashGroup{}
	c.EmptyPages = true
	s := pages.NewServer(dataOf(c, ""), "127.0.0.1:1", "", c.App().Now)
	for i, tooLarge := range []string{"big", ""} {
		c.TooLarge = tooLarge
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, s.URL(""), nil))
		for text, want := range map[string]int{"skipped namespace big": 1 - i, "No crash is recorded": i} {
			if got := strings.Count(w.Body.String(), text); got != want {
				t.Errorf("if %q is too large, the page has %q %d times, want %d", tooLarge, text, got, want)
			}
		}
	}
}
