// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"testing"

	"example.io/coredump/pkg/node/capture"
)

func TestOnlyARecreatedNamespaceBeginsANewHour(t *testing.T) {
	// Each crash has the UID of its namespace. Three of them reach the limits.
	for name, test := range map[string]struct {
		uids []string
		want capture.Action // of the last crash
	}{
		"recreated namespace":                    {[]string{"a", "a", "a", "b"}, capture.Keep},
		"same namespace":                         {[]string{"a", "a", "a", "a"}, capture.Drop},
		"kube-apiserver is down":                 {[]string{"a", "a", "a", ""}, capture.Drop},
		"it is up again":                         {[]string{"a", "a", "", "a"}, capture.Drop},
		"an unknown UID does not erase the last": {[]string{"a", "a", "", "b"}, capture.Keep},
		"upgrade":                                {[]string{"", "", "", "a"}, capture.Drop},
		"recreated after an upgrade":             {[]string{"", "", "a", "b"}, capture.Keep},
		"the new hour has its limits":            {[]string{"a", "b", "b", "b", "b"}, capture.Drop},
	} {
		for limit, c := range map[string]Config{"workload": {MaxPerHour: 3}, "namespace": {MaxPerHour: 9, MaxPerNamespace: 3}} {
			c.Capture = true
			c.MaxConcurrent = 2
			a := New(c)
			var d *Decision
			for _, uid := range test.uids {
				pod := web
				pod.NamespaceUID = uid
				a = restarted(t, a)
				d = a.Admit(pod)
				d.Done(kept)
			}
			if d.Action != test.want {
				t.Errorf("%s, limit of the %s: Admit = %+v, want %s", name, limit, d.Decision, test.want)
			}
		}
	}
}

// The counts decide about provisional dumps, and Events show them to the tenant.
func TestRecreatedNamespaceDoesNotGetTheEarlierCounts(t *testing.T) {
	a := New(config)
	earlier, later := web, web
	earlier.NamespaceUID = "a"
	later.NamespaceUID = "b"
	a.Admit(earlier).Done(kept)
	if own, other := a.Counts(earlier), a.Counts(later); own.Kept != 1 || other != (Counts{}) {
		t.Errorf("Counts = %+v and %+v, want 1 dump of the earlier namespace, and nothing of the later one", own, other)
	}
}
