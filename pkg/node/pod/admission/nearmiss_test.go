// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"fmt"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump"
)

func TestNearMissesAreReported(t *testing.T) {
	for key, values := range map[string]map[string]string{
		KeyHelpers: {
			"f()": "without parentheses", "a;b": "with commas", `["a", "b"]`: "brackets or quotes", "[a, b]": "brackets",
			"main.(*Cart).Add, Check::operator(), main.Map[...], <module>": "",
		},
		coredump.SnapshotAnnotation: {
			"app,Unready": `write "app,unready"`, "app,when-unready": `write "app,unready"`, "app,2,unready": `write "app,unready"`,
			"app,unready": "", "app,unready,unready-2": "", "app,2": "", "unready": "",
		},
	} {
		for value, want := range values {
			got := New(Config{}).Unreported(Pod{Annotations: map[string]string{key: value}})
			if (len(got) == 0) != (want == "") || !strings.Contains(fmt.Sprint(got), want) {
				t.Errorf("%s=%s has the problems %v, want %q", key, value, got, want)
			}
		}
	}
}

func TestListWithANearMissStillApplies(t *testing.T) {
	p := Pod{Annotations: map[string]string{KeyHelpers: "f(), check"}}
	if names := p.Names(KeyHelpers); names == nil || !names.MatchString("check") {
		t.Errorf("Names = %v, want that it matches check", names)
	}
}

func TestLimitInTheWrongPlaceIsReported(t *testing.T) {
	limit := map[string]string{KeyMaxSize: "1Mi"}
	for want, p := range map[string]Pod{"must be a label": {NamespaceAnnotations: limit}, "must be an annotation": {Labels: limit}} {
		if got := New(Config{}).Unreported(p); !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("the problems are %v, want %q", got, want)
		}
	}
}

func TestCollectSettingOfANamespaceIsReported(t *testing.T) {
	for _, key := range []string{coredump.CollectVolumeAnnotation, coredump.CollectFilesAnnotation} {
		setting := map[string]string{key: "dumps"}
		for _, p := range []Pod{{NamespaceAnnotations: setting}, {NamespaceLabels: setting}} {
			if got := New(Config{}).Unreported(p); !strings.Contains(fmt.Sprint(got), "must be an annotation of the pod") {
				t.Errorf("the problems of %+v are %v, want that the setting belongs to the pod", p, got)
			}
		}
	}
}

func TestStoreModulesOfAPodIsIgnoredAndReported(t *testing.T) {
	for value, byDefault := range map[string]bool{Enabled: false, Disabled: true} {
		setting := map[string]string{KeyStoreModules: value}
		config := Config{StoreModules: byDefault}
		for _, p := range []Pod{{Annotations: setting}, {Labels: setting}} {
			if got := config.settingsFor(&p).storeModules; got != byDefault {
				t.Errorf("storeModules of %+v is %t, want the default", p, got)
			}
			if got := New(config).Unreported(p); !strings.Contains(fmt.Sprint(got), "must be a label of the namespace") {
				t.Errorf("the problems of %+v are %v, want that the setting belongs to the namespace", p, got)
			}
		}
	}
}
