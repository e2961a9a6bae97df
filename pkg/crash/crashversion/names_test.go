// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestDisplayNameIsLabelTagOrDigestAndANumberIfNeeded(t *testing.T) {
	for _, test := range []struct {
		want, crashedImage string
		old, crashed       Version
	}{
		{"2.0", "web:b", Version{Image: "web:a", Label: "1.0"}, Version{Image: "web:b", Label: "2.0", Listed: 5}},
		{"b", "web:b", Version{Image: "web:a", Label: "1.16.0"}, Version{Image: "web:b", Label: "1.16.0", Listed: 5}},
		{"1.0 (revision 5)", "web:a", Version{Image: "web:a", Label: "1.0"}, Version{Image: "web:a", Label: "1.0", Listed: 5}},
		{"a", "web:a", Version{Image: "web:a", Listed: 4}, Version{Image: "web:a", Listed: 5, Restarts: "old"}},
		{"b", "web:b", Version{Image: "web:a"}, Version{Image: "web:b", Listed: 5}},
		{"a (revision 5)", "web:a", Version{Image: "web:a"}, Version{Image: "web:a", Listed: 5}},
		{"a (7d9f6c)", "web:a", Version{Image: "web:a"}, Version{Image: "web:a"}},
		{"sha256:0123456789ab", "web:latest", Version{Image: "web:latest"}, Version{Image: "web:latest", Listed: 5}},
		{"b", "web:b", Version{Image: "proxy:7"}, Version{Image: "proxy:7", OtherImages: []string{"web:b"}}},
		{"b", "injected:7", Version{Image: "web:a"}, Version{Image: "web:b"}},
	} {
		test.old.Revision = "old"
		test.crashed.Revision = "7d9f6c"
		shared := []v1alpha1.CrashVersion{{Revision: "7d9f6c", Image: test.crashedImage, ImageID: "sha256:0123456789abcdef"}}
		g := &v1alpha1.CrashGroup{Status: v1alpha1.CrashGroupStatus{Versions: shared}}
		line := New(&Workload{Versions: []Version{test.old, test.crashed}}, []*v1alpha1.CrashGroup{g}, time.Time{})
		line.SetNames(g)
		if got := g.Status.Versions[0].DisplayName; got != test.want || line.Name(&test.crashed, g) != test.want {
			t.Errorf("%+v is named %q and %q, want %q", test.crashed, got, line.Name(&test.crashed, g), test.want)
		}
		if shared[0].DisplayName != "" {
			t.Error("SetNames has changed the list of a stored group, want a copy")
		}
	}
}

func TestVersionHasNameThatOthersLack(t *testing.T) {
	version := func(label, image, digest, revision string) v1alpha1.CrashVersion {
		return v1alpha1.CrashVersion{Version: label, Image: image, ImageID: "checkout@sha256:" + digest, Revision: revision}
	}
	const older, newer = "111111111111aaaa", "222222222222bbbb"
	for _, c := range []struct {
		version, other v1alpha1.CrashVersion
		want           string
	}{
		{version("1.14.2", "checkout:v2", newer, "b"), version("1.14.1", "checkout:v1", older, "a"), "1.14.2"},
		{version("1.16.0", "host:5000/checkout:v2", newer, "b"), version("1.16.0", "host:5000/checkout:v1", older, "a"), "v2"},
		{version("", "checkout:v2@sha256:"+newer, newer, "b"), version("", "checkout:v1", older, "a"), "v2"},
		{version("", "host:5000/checkout", newer, "b"), version("", "host:5000/checkout", older, "a"), "sha256:222222222222"},
		{version("", "checkout:latest", newer, "b"), version("", "checkout:latest", older, "a"), "sha256:222222222222"},
		{version("1.16.0", "checkout:v1", older, "b"), version("1.16.0", "checkout:v1", older, "a"), "b"},
		{v1alpha1.CrashVersion{Version: "1.16.0"}, v1alpha1.CrashVersion{}, "1.16.0"},
		{v1alpha1.CrashVersion{ImageID: "checkout"}, v1alpha1.CrashVersion{}, ""},
	} {
		if got := FieldName(&c.version, c.version, c.other); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.version, got, c.want)
		}
	}
}
