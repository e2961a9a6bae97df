// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
)

func TestLimitOfZeroDropsTheCore(t *testing.T) {
	set := func(value string) map[string]string { return map[string]string{KeyCapture: value} }
	for name, c := range map[string]struct {
		pod     Pod
		runtime bool
		want    spool.Reason
	}{
		"no setting":            {want: spool.ReasonUlimit},
		"annotation":            {pod: Pod{Annotations: set("enabled")}},
		"other spelling":        {pod: Pod{Annotations: set("Yes")}},
		"label of the pod":      {pod: Pod{Labels: set("enabled")}, want: spool.ReasonUlimit},
		"label of a namespace":  {pod: Pod{NamespaceLabels: set("enabled")}, want: spool.ReasonUlimit},
		"opt-out":               {pod: Pod{NamespaceLabels: set("disabled")}, want: spool.ReasonOptedOut},
		"limit of the runtime":  {runtime: true},
		"settings come later":   {pod: Pod{SettingsUnknown: true}},
		"settings are outdated": {pod: Pod{Unconfirmed: true}, want: spool.ReasonUlimit},
	} {
		for _, hard := range []bool{true, false} {
			// The runtime's other limit must not matter.
			a := New(Config{
				Capture: true, MaxPerHour: 1, MaxConcurrent: 1, RuntimeForbidsCores: c.runtime == hard, RuntimeLowersCores: c.runtime != hard,
			})
			c.pod.ForbidsCores = hard
			c.pod.LowersCores = !hard
			if d := a.Admit(c.pod); d.Reason != c.want || (d.Action == capture.Keep) != (c.want == "") {
				t.Errorf("%s, hard limit %t: Admit = %+v, want the reason %q", name, hard, d.Decision, c.want)
			}
		}
	}
}

func TestForbiddenCoresUseNoHourlyLimit(t *testing.T) {
	a := New(Config{Capture: true, MaxPerHour: 2, MaxPerLocation: 1, MaxPerNamespace: 2, MaxConcurrent: 2})
	for range 2 * maxRefunds {
		d := a.Admit(Pod{Namespace: "bank", ForbidsCores: true})
		d.Done(spool.Outcome{Answered: true, Suppressed: d.Traced("sign").Reason})
	}
	d := a.Admit(Pod{Namespace: "bank"})
	if second := d.Traced("sign"); d.Action != capture.Keep || second.Action != capture.Keep {
		t.Errorf("an ordinary crash gets %+v and then %+v, want Keep", d.Decision, second)
	}
}
