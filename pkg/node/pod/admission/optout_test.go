// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/crash/optout"
	"example.io/coredump/pkg/node/capture"
)

func TestOptOutByNamespaceAndPod(t *testing.T) {
	const advice = KeyCapture + "=annotated-pods"
	for _, c := range []struct {
		label, annotation string
		// want is the decision with the defaults enabled and disabled.
		want  [2]bool
		event string
	}{
		{"", "", [2]bool{true, false}, ""},
		{"", Enabled, [2]bool{true, true}, ""},
		{"", Disabled, [2]bool{}, ""},
		{Enabled, "", [2]bool{true, true}, ""},
		{"yes", Enabled, [2]bool{true, true}, ""},
		{Enabled, Disabled, [2]bool{}, ""},
		{Disabled, "", [2]bool{}, ""},
		{Disabled, Disabled, [2]bool{}, ""},
		{Disabled, Enabled, [2]bool{}, advice},
		{"Off", "true", [2]bool{}, advice},
		{"disabeld", Enabled, [2]bool{}, advice},
		{"annotated-pods", "", [2]bool{}, ""},
		{"annotated-pods", Disabled, [2]bool{}, ""},
		{"annotated-pods", Enabled, [2]bool{true, true}, ""},
		{"Annotated-Pods", "yes", [2]bool{true, true}, ""},
		{"opt-in", "", [2]bool{}, "must be enabled, disabled or annotated-pods; using disabled"},
		{"", "annotated-pods", [2]bool{}, "must be enabled or disabled; using disabled"},
	} {
		for i, byDefault := range []bool{true, false} {
			a := New(Config{Capture: byDefault, MaxPerHour: 1, MaxConcurrent: 1})
			p := *withSetting(KeyCapture, c.label, c.annotation)
			// The annotation lifts a hard limit of 0, and outdated settings suffice for an opt-out.
			p.ForbidsCores = optout.Parse(c.annotation) == Enabled
			p.Unconfirmed = c.label+c.annotation != ""
			d := a.Admit(p)
			if kept := d.Action == capture.Keep; kept != c.want[i] || a.CaptureEnabled(p) != kept || a.OptedOut(p) == c.want[0] {
				t.Errorf("%+v, default %t: the decision is %+v, and OptedOut is %t", c, byDefault, d.Decision, a.OptedOut(p))
			}
			if (d.Invalid == nil) != (c.event == "") || !strings.Contains(fmt.Sprint(d.Invalid), c.event) {
				t.Errorf("%+v, default %t: the problems are %v", c, byDefault, d.Invalid)
			}
		}
	}
}

func TestAnnotatedPodsInOtherPlaces(t *testing.T) {
	value := func(text string) map[string]string { return map[string]string{KeyCapture: text} }
	only := value(optout.AnnotatedPods)
	for name, c := range map[string]struct {
		pod      Pod
		captured bool
		problem  string
	}{
		"annotation of a namespace":       {Pod{NamespaceAnnotations: only}, false, ""},
		"the same, with an annotated pod": {Pod{NamespaceAnnotations: only, Annotations: value(Enabled)}, true, ""},
		"the same, with a label":          {Pod{NamespaceAnnotations: only, NamespaceLabels: value(Disabled), Annotations: value(Enabled)}, false, "must be a label"},
		"with a misplaced opt-out":        {Pod{NamespaceLabels: only, NamespaceAnnotations: value(Disabled), Annotations: value(Enabled)}, true, "must be a label"},
		"enabled as the label of a pod":   {Pod{NamespaceLabels: only, Labels: value(Enabled)}, false, "must be an annotation"},
		"label of a pod":                  {Pod{Labels: only}, false, "must be enabled or disabled"},
		"store-modules":                   {Pod{NamespaceLabels: map[string]string{KeyStoreModules: optout.AnnotatedPods}}, true, "must be enabled or disabled"},
	} {
		s := config.settingsFor(&c.pod)
		if s.capture != c.captured || (s.invalid == nil) != (c.problem == "") || !strings.Contains(fmt.Sprint(s.invalid), c.problem) {
			t.Errorf("%s: capture is %t with the problems %v, want %t and %q", name, s.capture, s.invalid, c.captured, c.problem)
		}
	}
}

func TestSpellingsOfOptOut(t *testing.T) {
	for _, c := range []struct {
		values         []string
		want, reported bool
	}{
		{[]string{"enabled", "Enabled", "true", "True", "yes", "on", "ON"}, true, false},
		{[]string{"disabled", "Disabled", "DISABLED", "false", "False", "no", "No", "off"}, false, false},
		{[]string{"", "disable", "0", " false", "never", "n", "\x00"}, false, true},
	} {
		for _, value := range c.values {
			settings := map[string]string{KeyCapture: value}
			for _, p := range []Pod{{Annotations: settings}, {NamespaceLabels: settings}} {
				for _, byDefault := range []bool{true, false} {
					config := Config{Capture: byDefault}
					if got := config.settingsFor(&p); got.capture != c.want || len(got.invalid) > 0 != c.reported {
						t.Errorf("%q, default %t: capture is %t, reported: %v", value, byDefault, got.capture, got.invalid)
					}
				}
			}
		}
	}
}

func TestOtherPlaceOfTheOptOutCanOnlyRestrict(t *testing.T) {
	setting := func(value string) map[string]string {
		if value == "" {
			return nil
		}
		return map[string]string{KeyCapture: value}
	}
	// effect lists the decisions with all flags, and with all settings of the other object.
	effect := func(where, documented, other string) (decisions []bool, problems invalidSettings) {
		for _, config := range []Config{{}, {Capture: true}} {
			for _, value := range []string{"", Enabled, Disabled} {
				p := Pod{Annotations: setting(documented), Labels: setting(other), NamespaceLabels: setting(value)}
				if where == OnNamespace {
					p = Pod{NamespaceLabels: setting(documented), NamespaceAnnotations: setting(other), Annotations: setting(value)}
				}
				p.Unconfirmed = true
				s := config.settingsFor(&p)
				decisions = append(decisions, s.capture, config.mayHaveOptedIn(&p))
				problems = s.invalid
			}
		}
		return decisions, problems
	}
	for _, c := range []struct{ documented, other, like, problem string }{
		{"", Disabled, Disabled, ""},
		{"", "Off", Disabled, ""},
		{"", "disable", Disabled, "using disabled"},
		{"", Enabled, "", "ignoring"},
		{Enabled, Disabled, Enabled, "ignoring"},
		{Disabled, Enabled, Disabled, "ignoring"},
		{Disabled, Disabled, Disabled, ""},
	} {
		for _, where := range []string{OnPod, OnNamespace} {
			got, problems := effect(where, c.documented, c.other)
			if want, _ := effect(where, c.like, ""); !slices.Equal(got, want) {
				t.Errorf("%s with %+v: the decisions are %v, want %v", where, c, got, want)
			}
			if (problems == nil) != (c.problem == "") || !strings.Contains(fmt.Sprint(problems), c.problem) {
				t.Errorf("%s with %+v: the problems are %v, want %q", where, c, problems, c.problem)
			}
		}
	}
}
