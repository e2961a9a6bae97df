// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"net/http"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestPluginWorksWithoutPodCrashes(t *testing.T) {
	resource := schema.GroupResource{Group: coredump.GroupName, Resource: "podcrashes"}
	for name, respond := range map[string]func(http.ResponseWriter){
		"not found":   func(rw http.ResponseWriter) { http.Error(rw, "404 page not found", http.StatusNotFound) },
		"narrow role": func(rw http.ResponseWriter) { clustertest.Refuse(rw, apierrors.NewForbidden(resource, "", nil)) },
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			c.Serve = func(rw http.ResponseWriter, r *http.Request) bool {
				missing := strings.Contains(r.URL.Path, "/podcrashes")
				if missing {
					respond(rw)
				}
				return missing
			}
			d := c.Dump("checkout", time.Hour, []byte("core"))
			for _, args := range [][]string{{"list"}, {"list", "--group", "-o", "wide"}, {"info", "checkout"}, {"info", d.Name},
				{"download", "checkout", "-o", c.Dir}, {"download", "checkout", "--wait", "-o", c.Dir}} {
				c.Expect(0, []string{d.Name}, args...)
			}
			c.Expect(4, []string{"pod cart in namespace shop has no core dumps"}, "info", "cart")
			c.Expect(4, []string{"pod cart in namespace shop has no core dumps"}, "download", "cart", "--wait")
		})
	}
}
