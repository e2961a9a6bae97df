// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"fmt"
	"net/http"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
)

func TestListWithoutStacks(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.put("shop", "web-0", "app", 90, []byte("core"), func(d *v1alpha1.CoreDump) {
		d.Status.Summary = &v1alpha1.CrashSummary{
			Text: "SIGSEGV in parse", Signature: "0123456789abcdef", Frames: []v1alpha1.CrashFrame{{Function: "parse", File: "/src/http.c", Line: 7}},
			Stacks: []v1alpha1.ThreadStack{{Count: 1, Frames: []v1alpha1.CrashFrame{{Function: "poll"}}}},
		}
	})
	for _, resource := range []string{"coredumps", "podcrashes"} {
		for query, stacks := range map[string]int{"": 1, "?stacks=true": 1, "?stacks=false": 0} {
			var list v1alpha1.PodCrashList // has the same summary
			f.get("admin", api+"/namespaces/shop/"+resource+query, &list)
			if s := list.Items[0].Status.Summary; len(s.Stacks) != stacks || text.CrashedIn(s) != "parse (http.c:7)" || s.Signature == "" {
				t.Errorf("%s%s: summary = %+v, want %d stacks, a crash in parse (http.c:7) and a signature",
					resource, query, s, stacks)
			}
		}
		f.fails("admin", api+"/namespaces/shop/"+resource+"?stacks=no", http.StatusBadRequest, "stacks", "true or false")
	}
}

func TestListWithoutStacksKeepsTheError(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.put("shop", "web-0", "app", 90, []byte("core"), func(d *v1alpha1.CoreDump) {
		d.Spec.Process.SignalName = "SIGABRT"
		d.Status.Summary = &v1alpha1.CrashSummary{Frames: []v1alpha1.CrashFrame{
			{Function: "__assert_fail", Module: "/usr/lib/libc.so.6"}, {Function: "parse", File: "/src/http.c", Line: 7},
		}}
	})
	for _, resource := range []string{"coredumps", "podcrashes"} {
		var list v1alpha1.PodCrashList
		f.get("admin", api+"/namespaces/shop/"+resource+"?stacks=false", &list)
		if c := &list.Items[0]; crash.Reason(c) != "failed assertion" || len(c.Status.Summary.Frames) != 1 {
			t.Errorf("%s: summary = %+v, want a failed assertion with one frame", resource, c.Status.Summary)
		}
	}
}

func TestListOfGroupsWithoutStacks(t *testing.T) {
	t.Parallel()
	f := start(t)
	frames := []v1alpha1.CrashFrame{{Function: "parse", File: "/src/http.c", Line: 7}}
	for range 9 {
		frames = append(frames, v1alpha1.CrashFrame{Function: "std::function<int (Request const&)>::operator()", File: "/usr/include/c++/12/bits/std_function.h", Line: 591})
	}
	for day := range 20 {
		f.put("shop", "web-0", "app", day*24*60, nil, func(d *v1alpha1.CoreDump) { d.Status.Summary = &v1alpha1.CrashSummary{Frames: frames} })
	}
	size := map[string]int{}
	for query, want := range map[string]string{"": "20 crashes on 20 days, 10 frames", "?stacks=false": "20 crashes on 16 days, 1 frames"} {
		var list v1alpha1.CrashGroupList
		f.get("admin", shopGroups+query, &list)
		s := list.Items[0].Status
		if got := fmt.Sprintf("%d crashes on %d days, %d frames", s.Count, len(s.Days), len(s.Frames)); got != want || crash.CausedIn(s.Frames) != "parse (http.c:7)" {
			t.Errorf("%q: got %s, want %s", query, got, want)
		}
		_, _, data := f.try("admin", "GET", shopGroups+query)
		size[query] = len(data)
	}
	if 3*size["?stacks=false"] > 2*size[""] {
		t.Errorf("a group has %d bytes without stacks, and %d with them", size["?stacks=false"], size[""])
	}
	f.fails("admin", shopGroups+"?stacks=no", http.StatusBadRequest, "stacks", "true or false")
}

func TestListInCBOR(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.record("shop", "web-0", 9, pending)
	code, header, data := f.try("admin", "GET", shopGroups, "Accept", "application/cbor,application/json")
	var list v1alpha1.CrashGroupList
	if err := direct.Unmarshal(data, &list); err != nil || code != http.StatusOK || header.Get("Content-Type") != "application/cbor" {
		t.Fatalf("GET = %d %v, %v; want 200 in valid CBOR", code, header, err)
	}
	if len(list.Items) != 1 || list.Items[0].Spec.Workload != "pod/web-0" {
		t.Errorf("list = %+v, want only the group of pod/web-0", list)
	}
}
