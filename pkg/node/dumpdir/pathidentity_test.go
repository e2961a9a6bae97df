// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestClaimUsesPathAndDefaults(t *testing.T) {
	defaults := PathIdentity{"ns", "pod", "c"}
	for _, c := range []struct {
		path     string
		defaults PathIdentity
		want     PathIdentity
		problem  string
	}{
		{"team/web-0/app/core", PathIdentity{}, PathIdentity{"team", "web-0", "app"}, ""},
		{"team/web-0/app/deep/er/core", defaults, PathIdentity{"team", "web-0", "app"}, ""},
		{"team/web-0/core", defaults, PathIdentity{"team", "web-0", "c"}, ""},
		{"core", defaults, defaults, ""},
		{"core", PathIdentity{Namespace: "ns", Container: "c"}, PathIdentity{"ns", "host", "c"}, ""},
		{"core", PathIdentity{}, PathIdentity{}, "no namespace"},
		{"team/web-0/core", PathIdentity{}, PathIdentity{}, "no container"},
		{"TEAM/web-0/app/core", defaults, PathIdentity{}, "not a valid namespace name"},
		{"team/web\n0/app/core", defaults, PathIdentity{}, `"web\n0" is not a valid pod name`},
		{"team/web-0/a.b/core", defaults, PathIdentity{}, "not a valid container name"},
	} {
		got, err := pathIdentity(c.path, "host", c.defaults)
		if c.problem != "" {
			if err == nil || !strings.Contains(err.Error(), c.problem) {
				t.Errorf("%q: %v, want %q", c.path, err, c.problem)
			}
		} else if err != nil || got != c.want {
			t.Errorf("claim of %q = %v, %v; want %v", c.path, got, err, c.want)
		}
	}
}

func TestOnlyAMissingDirectoryShowsThatAPodHasNoFiles(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, "shop/web-0"), 0o700))
	must(t, os.Symlink(t.TempDir(), filepath.Join(dir, "link")))
	for name, tc := range map[string]struct {
		defaults            PathIdentity
		dir, namespace, pod string
		want                bool
	}{
		"directory":            {PathIdentity{}, dir, "shop", "web-0", true},
		"other pod":            {PathIdentity{}, dir, "shop", "web-1", false},
		"other namespace":      {PathIdentity{}, dir, "bank", "web-0", false},
		"default container":    {PathIdentity{Container: "app"}, dir, "shop", "web-1", true},
		"link is not followed": {PathIdentity{}, dir, "link", "web-0", true},
		"no dump directory":    {PathIdentity{}, filepath.Join(dir, "gone"), "shop", "web-0", true},
	} {
		if got := tc.defaults.MayHaveFiles(tc.dir, tc.namespace, tc.pod); got != tc.want {
			t.Errorf("%s: MayHaveFiles = %t, want %t", name, got, tc.want)
		}
	}
}
