// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump"
)

// withKeys returns labels or annotations with keys of this project.
func withKeys(names ...string) map[string]string {
	m := map[string]string{"app": "web", "example.com/maxSize": "1"}
	for _, name := range names {
		m[keyPrefix+name] = "false"
	}
	return m
}

func TestFirstUnknownKeyIsReportedAndChangesNothing(t *testing.T) {
	config := Config{Capture: true, MaxSize: 1 << 30, MaxPerHour: 1, MaxConcurrent: 1}
	for name, tc := range map[string]struct {
		pod  Pod
		want string
	}{
		"annotation":              {Pod{Annotations: withKeys("maxSize")}, "pod maxSize"},
		"label":                   {Pod{Labels: withKeys("enabled")}, "pod enabled"},
		"label of namespace":      {Pod{NamespaceLabels: withKeys("enabled")}, "namespace enabled"},
		"annotation of namespace": {Pod{NamespaceAnnotations: withKeys("helper")}, "namespace helper"},
		"several":                 {Pod{Labels: withKeys("z", "c"), Annotations: withKeys("b", "x"), NamespaceLabels: withKeys("a")}, "pod b"},
		"plural on a namespace":   {Pod{NamespaceLabels: withKeys("collect-volumes")}, "namespace collect-volumes"},
		"plurals on a pod":        {Pod{Annotations: withKeys("collect-volumes", "collect-file")}, ""},
		"known":                   {Pod{Annotations: withKeys("collect-files", "core-pattern", "coredump")}, ""},
	} {
		d := New(config).Admit(tc.pod)
		var got []string
		for _, s := range d.Invalid {
			got = append(got, s.Where+" "+strings.TrimPrefix(s.Key, keyPrefix))
		}
		if strings.Join(got, ", ") != tc.want {
			t.Errorf("%s: Admit reports %q, want %q", name, got, tc.want)
		}
		if s := config.settingsFor(&tc.pod); !s.capture || d.MaxSize != config.MaxSize {
			t.Errorf("%s: capture is %t, with a limit of %d bytes; want the defaults", name, s.capture, d.MaxSize)
		}
	}
}

func TestUnknownKeyIsReportedOnceWithTheValidOnes(t *testing.T) {
	a := New(Config{})
	p := Pod{UID: "u1", Annotations: withKeys("maxSize")}
	got := a.Unreported(p)
	if len(got) != 1 || !strings.Contains(got[0].Problem, "are capture, max-size, ") {
		t.Fatalf("Unreported = %v, want one problem with the valid keys", got)
	}
	if strings.Contains(got[0].Problem, coredump.CollectVolumeAnnotation) {
		t.Errorf("the problem is %q, which the plugin would quote as a problem of a volume", got[0].Problem)
	}
	if again := a.Unreported(p); len(again) > 0 {
		t.Errorf("the second call returns %v, want nothing", again)
	}
}
