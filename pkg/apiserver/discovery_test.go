// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestDiscovery(t *testing.T) {
	t.Parallel()
	f := start(t)
	var got metav1.APIResourceList
	f.get("admin", api, &got)
	var lines []string
	for _, r := range got.APIResources {
		lines = append(lines, fmt.Sprintf("%s %s %s %v %v %v %v", r.Name, r.SingularName, r.Kind, r.Namespaced, r.Verbs,
			r.ShortNames, r.Categories))
	}
	want := []string{
		"coredumpendpoints coredumpendpoint CoreDumpEndpoint true [get list watch] [cdep] [crashes]",
		"coredumpendpoints/dump  CoreDumpEndpoint true [get] [] []",
		"coredumpendpoints/proxy  CoreDumpEndpoint true [get] [] []",
		"coredumps coredump CoreDump true [get list watch] [cdump] [crashes]",
		"coredumps/dump  CoreDump true [get] [] []",
		"coredumps/proxy  CoreDump true [get] [] []",
		"crashgroups crashgroup CrashGroup true [get list watch] [cgrp] []",
		"podcrashes podcrash PodCrash true [get list watch] [pcrash] [crashes]",
		"podcrashes/log  PodCrashLog true [get] [] []",
	}
	if !slices.Equal(lines, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(lines, "\n"), strings.Join(want, "\n"))
	}
}

// "kubectl explain" reads the schemas.
func TestOpenAPIContainsTheTypes(t *testing.T) {
	t.Parallel()
	f := start(t, withOpenAPI)
	for path, parts := range map[string][]string{
		"/openapi/v3" + api: {"io.example.coredump.v1alpha1.CoreDump",
			`"x-kubernetes-group-version-kind":[{"group":"coredump.example.io","kind":"CoreDump","version":"v1alpha1"}]`,
			"CoreDumpEndpointStatus", "CrashGroupStatus", "podName is the name of the pod"},
		"/openapi/v2": {"io.example.coredump.v1alpha1.CoreDump", "podName is the name of the pod"},
	} {
		code, _, data := f.try("admin", "GET", path)
		doc := strings.Join(strings.Fields(string(data)), "")
		for _, part := range parts {
			if code != http.StatusOK || !strings.Contains(doc, strings.Join(strings.Fields(part), "")) {
				t.Errorf("GET %s: %d, does not contain %q", path, code, part)
			}
		}
	}
}

// Up to Kubernetes 1.29, such a kind would have two definitions in the schema of the cluster.
func TestOpenAPIV2DefinesNoKindOfKubernetes(t *testing.T) {
	t.Parallel()
	var schema struct {
		Definitions map[string]struct {
			Kinds []metav1.GroupVersionKind `json:"x-kubernetes-group-version-kind"`
		}
	}
	start(t, withOpenAPI).get("admin", "/openapi/v2", &schema)
	if len(schema.Definitions["io.example.coredump.v1alpha1.CoreDump"].Kinds) != 1 {
		t.Error("CoreDump has no kind, want one for kubectl explain")
	}
	for name, definition := range schema.Definitions {
		if !strings.HasPrefix(name, "io.example.coredump.") && len(definition.Kinds) > 0 {
			t.Errorf("%s has the kinds %v, want none", name, definition.Kinds)
		}
	}
}
