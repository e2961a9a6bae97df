// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/released"
)

// TestMetricsOfReleasesRemain compares the metrics of the running programs, with their labels, with
// those of the releases.
func TestMetricsOfReleasesRemain(t *testing.T) {
	bucket := regexp.MustCompile(`\ble="[^"]*"`)
	// gc exports only the largest namespaces, and those depend on the other tests.
	ofTenant := regexp.MustCompile(`^coredump_gc_namespace_bytes\{.*namespace="[^_]`)
	ns := shared.namespace(t, "measured")
	d := shared.dump(t, core{namespace: ns, pod: "web-0", container: "app"})
	shared.admin(t, "get", "--raw", api+"/namespaces/"+ns+"/coredumps/"+d.Name+"/dump?format=core.zst")
	var metrics []string
	for _, series := range shared.scrape(t) {
		if strings.HasPrefix(series, "coredump_") && !ofTenant.MatchString(series) {
			series = strings.Replace(series, `cluster="c",instance="i",`, "", 1)
			metrics = append(metrics, strings.TrimSuffix(bucket.ReplaceAllString(series, "le"), "{}"))
		}
	}
	released.CheckList(t, "metrics.txt", metrics)
}
