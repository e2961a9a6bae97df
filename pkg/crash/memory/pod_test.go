// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

func TestKillAtTheLimitOfThePodBlamesOnlyTheContainerThatGrew(t *testing.T) {
	const blame = "Check why container agent grows"
	flat := samples(5, 10, 72, 72, 72, 72, 72, 72)
	growing := samples(5, 10, 20, 30, 40, 50, 60, 70, 80, 90)
	for name, test := range map[string]struct {
		usage                 *v1alpha1.MemoryUsage
		seconds, size, growth int64
		want                  []string
		absent                string
	}{
		"leak of the sidecar": {flat, 31, 54, 50, []string{"container agent grew to 54 of 128 MiB", blame,
			"near the pod's limit of 128Mi", "agent, used 54 MiB, and had grown by 50 MiB in the last 25 seconds"}, "spike"},
		"start after a leak": {nil, 1, 60, 50, []string{blame, "left 68 MiB"}, "needs that much memory"},
		"no growth":          {flat, 31, 54, 0, []string{"had not grown", "raise the pod's limit of 128Mi"}, "spike"},
		"own leak":           {growing, 41, 36, 20, []string{"grew steadily", "had grown by 20 MiB"}, blame},
		"own spike":          {flat, 31, 20, 15, []string{"suggests a spike", "left 108 MiB"}, blame},
		"small sidecar":      {samples(5, 10, 116, 116, 116), 16, 11, 10, []string{blame}, "spike"},
		"own start":          {nil, 3, 20, 16, []string{"needs that much memory, raise the pod's limit"}, blame},
	} {
		c := &v1alpha1.PodCrash{}
		c.Spec.Process.Exit = &v1alpha1.ContainerExit{
			Code: 137, Reason: crash.OOMKilled, MemoryLimit: 128 << 20, RunMilliseconds: test.seconds * 1000,
			PodMemory: &v1alpha1.PodMemory{
				Limit: 128 << 20, OtherBytes: test.size << 20,
				Container: "agent", ContainerBytes: test.size << 20, GrowthBytes: test.growth << 20, GrowthSeconds: 25,
			},
		}
		crash.SetExit(c, nil)
		Set(c, test.usage)
		got := c.Status.Summary.Text + "\n" + strings.Join(Explain(c).Lines(), "\n")
		for _, want := range test.want {
			if !strings.Contains(got, want) || strings.Contains(got, test.absent) {
				t.Errorf("%s: want %q, and not %q:\n%s", name, want, test.absent, got)
			}
		}
	}
}

func TestOfPodNamesASmallContainerOnlyIfItHasGrownMuch(t *testing.T) {
	cache := Curve(samples(5, 10, 60, 60, 60, 60, 60).Samples)
	for want, agent := range map[string]*v1alpha1.MemoryUsage{
		"agent": samples(5, 1, 10, 20, 30, 40, 50),
		"cache": samples(5, 1, 46, 47, 48, 49, 50),
	} {
		p := OfPod(200<<20, map[string]Curve{"cache": cache, "agent": agent.Samples})
		if p.Container != want || p.OtherBytes != 110<<20 {
			t.Errorf("OfPod = %+v, want the container %s, and 110 MiB for both", p, want)
		}
	}
}

func TestGrowthRemainsWhileTheKilledContainerCannotStart(t *testing.T) {
	curve := Curve(samples(300, 4, 30, 60, 60, 60, 60, 60, 60, 60, 60, 60, 60, 60, 60).Samples)
	if got, _ := curve.growth(); got != 30<<20 {
		t.Errorf("Growth = %s, want the 30 MiB after the start", MiB(got))
	}
}
