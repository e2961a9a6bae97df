// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
)

// samples returns samples in MiB with equal intervals. The last one is a second before the end.
func samples(seconds int64, sizes ...int64) *v1alpha1.MemoryUsage {
	u := &v1alpha1.MemoryUsage{}
	for i, n := range sizes {
		u.Samples = append(u.Samples, v1alpha1.MemorySample{MillisecondsBeforeExit: 1000 + int64(len(sizes)-1-i)*seconds*1000, Anonymous: n << 20})
	}
	return u
}

func leak() *v1alpha1.MemoryUsage {
	return samples(3600, 10, 60, 110, 160, 210, 260, 310, 360, 410, 460, 510)
}

func withHeap(h v1alpha1.HeapProfile, mib int64) *v1alpha1.MemoryUsage {
	u := leak()
	u.Heap = &h
	if h.Bytes = mib << 20; mib > 0 {
		h.Functions = []v1alpha1.HeapFunction{{Function: "example.com/search/cache.Put", Bytes: h.Bytes}}
	}
	return u
}

func exit(code int32, reason string, limit int64, u *v1alpha1.MemoryUsage) *v1alpha1.PodCrash {
	c := &v1alpha1.PodCrash{}
	c.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: code, Reason: reason, MemoryLimit: limit << 20}
	crash.SetExit(c, nil)
	Set(c, u)
	return c
}

func TestKillIsExplained(t *testing.T) {
	files := leak()
	for i, s := range files.Samples {
		files.Samples[i].Shared = s.Anonymous - 10<<20
		files.Samples[i].Anonymous = 10 << 20
	}
	for _, test := range []struct {
		name              string
		usage             *v1alpha1.MemoryUsage
		limit             int64
		details, sentence string
	}{
		{"no samples", nil, 512, "", ""},
		{"leak", leak(), 512, "510 of 512 MiB after steady growth", "from the start until the kill: a leak, or the limit is too low"},
		{"leak with collections", samples(60, 50, 90, 70, 150, 120, 230, 190, 340, 280, 450, 400, 500), 512, "500 of 512 MiB after steady growth", "garbage alone"},
		{"late leak", samples(86400, 50, 50, 50, 50, 50, 50, 50, 50, 50, 50, 200, 350, 500), 512, "500 of 512 MiB after steady growth", "from 50 MiB in the last 3 days: a leak, or"},
		{"unseen spike", samples(5, 5, 40, 41, 40, 41), 512, "", "suggests a spike. Or the pod or the node"},
		{"spike", samples(2, 5, 40, 40, 40, 40, 40, 40, 40, 40, 40, 40, 40, 480), 512, "rose from 40 to 480 MiB in 2 seconds", "rose from 40 to 480 MiB in 2 seconds, which suggests a spike"},
		{"spike and thrashing", samples(2, 5, 40, 40, 40, 40, 40, 40, 40, 40, 40, 508, 509, 509, 510, 510), 512, "rose from 40 to 510 MiB in 2 seconds", "suggests a spike"},
		{"low limit", samples(60, 100, 490, 495, 490, 500), 512, "500 of 512 MiB, 1 second before the kill", "already near the limit 3 minutes before"},
		{"one step", samples(60, 40, 40, 40, 40, 490, 490, 490, 490), 512, "490 of 512 MiB, 1 second before the kill", ""},
		{"start", samples(1, 10, 200, 350, 500), 512, "500 of 512 MiB, 1 second before the kill", ""},
		{"old samples", &v1alpha1.MemoryUsage{Samples: leak().Samples[:3]}, 512, "", ""},
		{"no limit", samples(60, 40, 40, 40), 0, "40 MiB, 1 second before the kill", "has no limit"},
		{"tmpfs", files, 512, "500 of 512 MiB in tmpfs or shared memory", "Save those that you need, for example with kubectl cp. Then remove the files"},
		{"profile", withHeap(v1alpha1.HeapProfile{}, 431), 512, "431 of 512 MiB in cache.Put", "Check whether the program needs all that cache.Put holds"},
		{"small heap", withHeap(v1alpha1.HeapProfile{}, 20), 512, "510 of 512 MiB after steady growth", "garbage alone"},
		{"untouched heap", withHeap(v1alpha1.HeapProfile{}, 4096), 512, "510 of 512 MiB after steady growth", "garbage alone"},
		{"old profile", withHeap(v1alpha1.HeapProfile{MillisecondsBeforeExit: 3600_000}, 431), 512, "510 of 512 MiB after steady growth", "garbage alone"},
		{"unsupported Go", withHeap(v1alpha1.HeapProfile{Language: v1alpha1.OtherLanguage, UnsupportedRuntime: "Go 1.99"}, 0), 512,
			"510 of 512 MiB after steady growth", "The node does not support Go 1.99, so"},
		{"no profile", withHeap(v1alpha1.HeapProfile{Disabled: true}, 0), 512, "510 of 512 MiB after steady growth", noProfile},
	} {
		c := exit(137, "OOMKilled", test.limit, test.usage)
		if got := text.CrashedIn(c.Status.Summary); got != test.details {
			t.Errorf("%s: CrashedIn = %q, want %q", test.name, got, test.details)
		}
		text := strings.Join(Explain(c).Lines(), " ")
		if !strings.Contains(text, test.sentence) || strings.Count(text, "suggests") != strings.Count(test.sentence, "suggests") {
			t.Errorf("%s: Explain = %q, want %q and no other suggestion", test.name, text, test.sentence)
		}
		if next := Explain(c).Next; !strings.Contains(next, "limit") {
			t.Errorf("%s: the next step is %q, want one that names the limit", test.name, next)
		}
		if plain := exit(137, "OOMKilled", test.limit, nil); crash.GroupSignature(c) != crash.GroupSignature(plain) {
			t.Errorf("%s: the samples have changed the group", test.name)
		}
	}
}

func TestSampleThatExplainsNothingIsOmitted(t *testing.T) {
	for name, usage := range map[string]*v1alpha1.MemoryUsage{"idle shell": samples(5, 0, 0, 0, 0), "start": samples(1, 3)} {
		c := exit(137, "OOMKilled", 64, usage)
		if got := explained(c); strings.Contains(got, "of 64 MiB") || Explain(c).Curve != nil || !strings.Contains(got, "limit of 64Mi") {
			t.Errorf("%s: want the limit, but no sample and no chart:\n%s", name, got)
		}
	}
}

func TestOtherEndHasOnlySamples(t *testing.T) {
	c := exit(137, "Error", 512, withHeap(v1alpha1.HeapProfile{}, 431))
	if got := c.Status.Summary.Text; got != "exit code 137" || c.Spec.Process.Exit.Memory.Heap != nil {
		t.Errorf("text %q and profile %v, want only the exit code", got, c.Spec.Process.Exit.Memory.Heap)
	}
	if text := strings.Join(Explain(c).Lines(), " "); !strings.Contains(text, "near the limit") || strings.Contains(text, "leak") {
		t.Errorf("Explain = %q, want that it was near the limit, and no cause", text)
	}
}

func TestMemoryOfOtherEndsMattersOnlyIfItIsFull(t *testing.T) {
	c := exit(1, "Error", 4096, leak())
	if e := Explain(c); e != nil {
		t.Errorf("Explain of an exit far below the limit = %q, want nil", e.Lines())
	}
	c.Status.Summary.Code = "java.lang.OutOfMemoryError"
	if e := Explain(c); e == nil || e.Curve == nil || e.Next == "" {
		t.Errorf("Explain of a full heap = %+v, want a curve and a next step", e)
	}
}

// These are samples of test/e2e/gogrow, which has none for five seconds before its last step.
func TestGapInTheSamplesOfALeakIsNoSpike(t *testing.T) {
	for _, thrashing := range []int64{0, 100_000} {
		u := &v1alpha1.MemoryUsage{}
		for _, s := range [][2]int64{
			{26349, 13}, {25766, 18}, {25143, 22}, {23892, 25}, {18892, 53}, {17643, 63}, {16392, 74}, {15142, 74},
			{13890, 88}, {12643, 88}, {11393, 101}, {10767, 104}, {8891, 105}, {3893, 147}, {1393 - thrashing, 147},
		} {
			u.Samples = append(u.Samples, v1alpha1.MemorySample{MillisecondsBeforeExit: s[0] + thrashing, Anonymous: s[1] << 20})
		}
		if got := exit(137, "OOMKilled", 160, u).Status.Summary.Text; !strings.HasSuffix(got, "steady growth") {
			t.Errorf("after %d ms at the limit, the text is %q, want steady growth", thrashing, got)
		}
	}
}
