// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/memory"
)

func TestPageShowsTheMemoryBeforeAKill(t *testing.T) {
	v := View{Base: "/", Now: time.Now()}
	c := &v1alpha1.PodCrash{Spec: v1alpha1.CoreDumpSpec{PodName: "search", ContainerName: "app"}}
	c.Spec.Process = v1alpha1.Process{Time: metav1.NewTime(v.Now), Exit: &v1alpha1.ContainerExit{Code: 137, Reason: "OOMKilled", MemoryLimit: 512 << 20}}
	crash.SetExit(c, nil)
	usage := &v1alpha1.MemoryUsage{Heap: &v1alpha1.HeapProfile{Bytes: 440 << 20, Functions: []v1alpha1.HeapFunction{
		{Function: "example.com/cache.Put", File: "/src/cache.go", Line: 41, Bytes: 431 << 20}, {Function: "main.<b>", Bytes: 9 << 20},
	}}}
	for i := range int64(32) {
		usage.Samples = append(usage.Samples, v1alpha1.MemorySample{MillisecondsBeforeExit: (32 - i) * 1000, Anonymous: i * 15 << 20, Shared: 32 << 20})
	}
	memory.Set(c, usage)
	page := save(t, "memory.html", v.crashPage(c, nil, nil))
	contains(t, page, "raise the limit of 512Mi", "limit: 512 MiB", "32 seconds before", "a leak, or the limit is too low", "example.com/cache.Put (cache.go:41)", "main.&lt;b&gt;")
	if want := `d="M0 100H0.00V93.8H3.12V90.8`; !strings.Contains(page, want) {
		t.Errorf("the chart must begin with 32 and 47 of 512 MiB (%s):\n%s", want, page)
	}
	g := &v1alpha1.CrashGroup{Status: v1alpha1.CrashGroupStatus{
		Count: 2, FirstTime: c.Spec.Process.Time, LastTime: c.Spec.Process.Time, Reason: crash.OutOfMemory, Frames: c.Status.Summary.Frames,
	}}
	page = save(t, "memory-group.html", v.groupPage(g, []v1alpha1.PodCrash{*c, *c}, nil))
	contains(t, page, "Advice", "limit: 512 MiB", "based on 2 records", "example.com/cache.Put (cache.go:41)")
}
