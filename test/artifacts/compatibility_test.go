// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestCompatibilityNamesTheTestedVersions(t *testing.T) {
	read := func(name string) string {
		t.Helper()
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	document := read("../docs/compatibility.md")
	for _, c := range []struct{ file, version, text string }{
		{"../hack/external/kubernetes/go.mod", `k8s\.io/kubernetes v(\d+\.\d+)`, ", %s | 1.25 and later |"},
		{"../hack/external/kubernetes/go.mod", `k8s\.io/kubernetes v(\d+\.\d+)`, "the tests compile and\nrun %s."},
		{"../hack/build-tools.sh", `kubernetes_version=(\d+\.\d+)`, "| Kubernetes | %s, "},
		{"../hack/build-tools.sh", `kubernetes_version=(\d+\.\d+)`, "CI runs Kubernetes %s."},
		{"../hack/external/containerd/go.mod", `containerd/containerd/v2 v(\d+\.\d+)`, "| container runtime | containerd 1.6, 1.7, %s |"},
	} {
		version := regexp.MustCompile(c.version).FindStringSubmatch(read(c.file))
		if version == nil || !strings.Contains(document, fmt.Sprintf(c.text, version[1])) {
			t.Errorf("docs/compatibility.md lacks %q with the version in %s: %q", c.text, c.file, version)
		}
	}
}
