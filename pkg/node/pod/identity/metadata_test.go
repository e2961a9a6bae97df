// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/pod/admission"
)

func TestLongAnnotationsDoNotDisplaceOtherSettings(t *testing.T) {
	name := strings.Repeat("<", 200)
	longest := strings.Repeat(name+",\n", 64)
	for helpers, valid := range map[string]bool{longest: true, "f" + strings.Repeat(",", 17000): false} {
		kept := limitEntries(map[string]string{
			AnnotationPrefix + "a": strings.Repeat("x", maxMapBytes-30), admission.KeyHelpers: helpers,
			admission.KeyOwnLibraries: longest, admission.KeyMaxSize: "20Ki", coredump.SnapshotAnnotation: "app",
		}, true)
		pod := admission.Pod{Annotations: kept}
		d := admission.New(admission.Config{Capture: true, MaxSize: 1 << 30, MaxPerHour: 1, MaxConcurrent: 1}).Admit(pod)
		if d.MaxSize != 20<<10 || kept[coredump.SnapshotAnnotation] != "app" || kept[admission.KeyOwnLibraries] != longest {
			t.Errorf("with %d bytes of helpers, the limit is %d and %d annotations are kept; want 20Ki and all", len(helpers), d.MaxSize, len(kept))
		}
		d.Invalid = slices.DeleteFunc(d.Invalid, func(s admission.InvalidSetting) bool { return s.Key == AnnotationPrefix+"a" })
		if applies := pod.Names(admission.KeyHelpers) != nil; applies != valid || (len(d.Invalid) == 0) != valid {
			t.Errorf("%d bytes of helpers apply: %t, with the problems %v; want valid: %t", len(helpers), applies, d.Invalid, valid)
		}
		if _, err := (Container{Annotations: kept, NamespaceAnnotations: kept}).encode(); err != nil {
			t.Errorf("Encode = %v, want that the settings can be saved", err)
		}
	}
}

func TestNoSettingIsAnUnknownKey(t *testing.T) {
	for key := range settingBytes {
		for _, s := range admission.New(admission.Config{}).Unreported(admission.Pod{Annotations: map[string]string{key: "1"}}) {
			if strings.Contains(s.Problem, "unknown key") {
				t.Errorf("%s has the problem %q, want that package admission knows it", key, s.Problem)
			}
		}
	}
}
