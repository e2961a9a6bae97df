// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// runs returns the records of n equal kills. limit is in MiB.
func runs(n int, limit int64, ran time.Duration, u *v1alpha1.MemoryUsage) []v1alpha1.PodCrash {
	c := v1alpha1.PodCrash{}
	c.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: 137, Reason: "OOMKilled", MemoryLimit: limit << 20, RunMilliseconds: ran.Milliseconds()}
	crash.SetExit(&c, nil)
	Set(&c, u)
	return slices.Repeat([]v1alpha1.PodCrash{c}, n)
}

func TestKillAtTheStartNeedsNoSamples(t *testing.T) {
	const want = "out of memory: killed within a second, with a limit of 64Mi"
	if got := runs(1, 64, 300*time.Millisecond, nil)[0].Status.Summary.Text; got != want {
		t.Errorf("the text is %q, want %q", got, want)
	}
}

func TestGroupIsExplainedByItsNewestRecords(t *testing.T) {
	short := runs(9, 64, 300*time.Millisecond, nil)
	repeated := slices.Clone(short)
	repeated[0].Status.Repeats = &v1alpha1.CrashRepeats{Count: 5}
	loading := runs(2, 96, 46*time.Second, samples(5, 5, 15, 25, 35, 45, 55, 65, 75, 85, 95))
	leveled := runs(1, 512, time.Hour, samples(600, 5, 110, 110, 110, 110, 111, 111))
	otherImage := slices.Clone(leveled)
	otherImage[0].Spec.Image = "other"
	leaking := runs(1, 512, 10*time.Hour, leak())
	named := runs(1, 512, 11*time.Hour, withHeap(python(173, false), 0))
	for name, test := range map[string]struct {
		newer, older []v1alpha1.PodCrash
		want, wrong  string
	}{
		"short runs":     {short, nil, "killed within a second in the last 9 runs. If the program needs that much memory, raise the limit of 64Mi", "leak"},
		"lowered limit":  {short, named, "in the last 9 runs", "plot.figs"},
		"raised limit":   {loading, short, "With a limit of 96Mi, 2 runs lasted about 46 seconds.\nWith a limit of 64Mi, 9 runs", "within"},
		"number":         {loading, short, "based on 11 records", "leveled"},
		"repeats":        {repeated, nil, "in the last 9 recorded runs", "14"},
		"leveled off":    {loading, leveled, "leveled off at 111 MiB: raise the limit of 96Mi above that", "To find"},
		"other image":    {loading, otherImage, "To find the cause", "leveled"},
		"grew further":   {loading, leaking, "a leak, or the limit is too low", "leveled"},
		"earlier holder": {leaking, named, "173 MiB in plot.figs", "To find"},
	} {
		all := slices.Concat(test.newer, test.older)
		now := time.Now()
		for i := range all {
			all[i].Spec.Process.Time.Time = now.Add(-time.Duration(i) * time.Hour)
		}
		slices.Reverse(all)
		got := strings.Join(ExplainGroup(all).Lines(), "\n")
		if !strings.Contains(got, test.want) || strings.Contains(got, test.wrong) {
			t.Errorf("%s: want %q, and not %q:\n%s", name, test.want, test.wrong, got)
		}
	}
	if e := ExplainGroup([]v1alpha1.PodCrash{{}, *exit(1, "Error", 512, leak())}); e != nil {
		t.Errorf("ExplainGroup without OOM kills = %q, want nil", e.Lines())
	}
}
