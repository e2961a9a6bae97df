// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/required"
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

// The tests on a node replace the image of the store by a program that they compile.
func TestQuickStartRunsTheTestedServer(t *testing.T) {
	module, err := os.ReadFile("../hack/external/quickstart/go.mod")
	required.NoError(t, err)
	values, err := os.ReadFile(filepath.Join(chart, "values.yaml"))
	required.NoError(t, err)
	want := "image: docker.io/versity/versitygw:" + regexp.MustCompile(`versity/versitygw (\S+)`).FindStringSubmatch(string(module))[1]
	if !strings.Contains(string(values), want+"\n") {
		t.Errorf("values.yaml lacks %q, want the version in hack/external/quickstart", want)
	}
}
