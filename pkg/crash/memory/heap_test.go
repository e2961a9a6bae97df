// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// python returns a process of 309 MiB, with a variable unless mib is 0.
func python(mib int64, incomplete bool) v1alpha1.HeapProfile {
	p := &v1alpha1.PythonHeap{ProcessBytes: 309 << 20, Incomplete: incomplete}
	if mib > 0 {
		p.Variables = []v1alpha1.HeapVariable{{Name: "plot.figs", Type: "dict", Entries: 133, EntryType: "Figure", Bytes: mib << 20}}
	}
	return v1alpha1.HeapProfile{Language: "python", Python: p}
}

func TestHeapOfEachLanguageIsExplained(t *testing.T) {
	limit := func(language string, mib int64) v1alpha1.HeapProfile {
		return v1alpha1.HeapProfile{Language: language, Limit: mib << 20}
	}
	for _, test := range []struct {
		heap        v1alpha1.HeapProfile
		want, wrong string
	}{
		{limit("java", 410), "Either it has grown too much for the container, or the memory outside of it has", "do not fit"},
		{limit("java", 410), "half of the limit of 512Mi with -Xmx256m. If the program then reports a full heap", "Lower"},
		{limit("javascript", 256), "510 of 512 MiB, mostly outside of the heap of Node.js", "--max-old-space-size"},
		{limit("java", 128), "only 128 MiB, so much of the memory is outside of it", "Lower"},
		{limit("java", 0), "In Java, garbage alone can cause that", "may grow"},
		{limit("javascript", 4096), "heap of Node.js may grow to 4,096 MiB", "leak"},
		{limit("javascript", 0), "with --max-old-space-size=256.", "may grow"},
		{limit("go", 400), "with GOMEMLIMIT=400MiB.", "set GOMEMLIMIT"},
		{limit("go", 1024), "set GOMEMLIMIT=384MiB ", "may grow"},
		{limit("python", 0), "a leak, or the limit is too low", "variable"},
		{limit("python", 0), "cannot read this version of Python", "No variable"},
		{python(173, false), "the largest holder is plot.figs (dict of 133 x Figure), with 173 of 309 MiB", "search"},
		{python(290, false), "out of memory: 290 of 309 MiB in plot.figs (dict of 133 x Figure)", "search"},
		{*withOthers(&profile{Language: "other", ProcessBytes: 230 << 20}, 2, 231), "461 of 512 MiB in 3 processes", "Go"},
		{python(173, true), "variables can be missing or larger", "No variable"},
		{python(20, false), "after steady growth", "Check whether"},
		{python(0, false), "small variables, in garbage, or in a library written in C", "search"},
		{python(0, true), "the search stopped at its limit", "library"},
	} {
		c := exit(137, "OOMKilled", 512, withHeap(test.heap, 0))
		got := c.Status.Summary.Text + "\n" + strings.Join(Explain(c).Lines(), "\n")
		if !strings.Contains(got, test.want) || strings.Contains(got, test.wrong) {
			t.Errorf("want %q, and not %q:\n%s", test.want, test.wrong, got)
		}
		if stored := c.Spec.Process.Exit.Memory.Heap; (stored != nil) != (test.heap.Language == "go") {
			t.Errorf("%s: memory.heap is %+v, but release 5eb836a2 expects it exactly for Go", test.heap.Language, stored)
		}
	}
}

func TestSnapshotShowsTheHolders(t *testing.T) {
	for want, heap := range map[string]*v1alpha1.HeapProfile{
		"173 MiB in plot.figs (dict of 133 x Figure)": new(python(173, false)),
		"431 MiB in example.com/search/cache.Put":     withHeap(v1alpha1.HeapProfile{}, 431).Heap,
		"No variable was found":                       new(python(0, false)),
	} {
		c := &v1alpha1.PodCrash{}
		c.Status.Summary = &v1alpha1.CrashSummary{Heap: heap}
		if got := strings.Join(Explain(c).Lines(), "\n"); !strings.Contains(got, want) {
			t.Errorf("the explanation lacks %q:\n%s", want, got)
		}
	}
}
