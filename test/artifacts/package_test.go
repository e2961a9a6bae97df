// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Users of a chart in a registry have no checkout of the repository.
func TestPackagedChartIsComplete(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if out, err := helm(t, "package", chart, "--version=1.2.3", "--destination="+dir).CombinedOutput(); err != nil {
		t.Fatalf("helm package failed: %v\n%s", err, out)
	}
	run(t, "tar", "-xzf", dir+"/coredump-1.2.3.tgz", "-C", dir)
	packaged := os.DirFS(filepath.Join(dir, "coredump"))
	readme, err := fs.ReadFile(packaged, "README.md")
	if err != nil {
		t.Fatal(err)
	}

	presets, err := filepath.Glob("helm/presets/*.yaml")
	if err != nil || len(presets) == 0 {
		t.Fatalf("no presets: %v", err)
	}
	for _, source := range append(presets, "../LICENSE") {
		want, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(source, "/")
		if got, err := fs.ReadFile(packaged, name); err != nil || !bytes.HasSuffix(got, want) {
			t.Errorf("the package does not contain %s as %s: %v", source, name, err)
		}
		if !bytes.Contains(readme, []byte("]("+name+")")) {
			t.Errorf("the README has no link to %s", name)
		}
	}
	for _, link := range regexp.MustCompile(`\]\(([^)#:]+)[)#]`).FindAllSubmatch(readme, -1) {
		if _, err := fs.Stat(packaged, string(link[1])); err != nil {
			t.Errorf("the README links to %s, which is not in the package", link[1])
		}
	}
}
