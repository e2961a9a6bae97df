// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// imageSetting matches a flag, a variable or a field with an image, and the image. It skips
// placeholders and templates.
var imageSetting = regexp.MustCompile(`(?m)(?:-image=|_IMAGE=|(?:^|[{,-]) *(?:image|\w+Image): )["']?([a-z][-\w./:@]*)`)

// CRI-O refuses a name without a registry if the node has several registries to search. The help of
// the programs is in docs/reference.
func TestImagesThatUsersCopyNameTheirRegistry(t *testing.T) {
	found := 0
	for _, root := range []string{"../README.md", "../docs", "../artifacts"} {
		required.NoError(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !slices.Contains([]string{".md", ".txt", ".yaml"}, filepath.Ext(path)) {
				return err
			}
			text, err := os.ReadFile(path)
			for _, match := range imageSetting.FindAllStringSubmatch(string(text), -1) {
				found++
				if registry, _, ok := strings.Cut(match[1], "/"); !ok || !strings.Contains(registry, ".") {
					t.Errorf("%s has %q, want an image with its registry, such as docker.io/library/busybox", path, match[0])
				}
			}
			return err
		}))
	}
	if found == 0 {
		t.Error("found no images, want those of the documents")
	}
}
