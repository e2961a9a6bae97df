// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memoryusage

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/test/required"
)

func TestPodMemoryNeedsALimitOfThePodThatIsReachedFirst(t *testing.T) {
	const mib128 = "134217728"
	leak := func(seconds float64) float64 { return 1 + seconds }
	for name, test := range map[string]struct {
		podLimit string
		limit    int64
		sidecar  func(float64) float64
		age      time.Duration
		// growth is the least one in MiB, and -1 stands for no result.
		growth int64
	}{
		"leak":                {mib128, 128 << 20, leak, 0, 30},
		"growth at the start": {mib128, 128 << 20, func(seconds float64) float64 { return min(1+20*seconds, 50) }, 0, 0},
		"own, lower limit":    {mib128, 64 << 20, leak, 0, -1},
		"no limit of the pod": {"max", 128 << 20, leak, 0, -1},
		"old kill":            {mib128, 128 << 20, leak, 2 * KillTime, -1},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := defaultNode(t)
			n.run(50*time.Second, test.sidecar)
			required.NoError(t, os.WriteFile(n.dir+"/../memory.max", []byte(test.podLimit), 0o644))
			required.NoError(t, os.WriteFile(n.dir+"/memory.stat", []byte("anon 52428800\nshmem 0\n"), 0o644))
			others := map[cgroup.ID]string{app: "agent", {PodUID: app.PodUID}: "ended"}
			switch p := n.PodMemory(app.PodUID, others, time.Now().Add(-test.age), test.limit); {
			case (p == nil) != (test.growth < 0):
				t.Errorf("%s: PodMemory = %+v, want a result: %t", name, p, test.growth >= 0)
			case p == nil:
			case p.Limit != 128<<20, p.Container != "agent", p.ContainerBytes != 50<<20, p.OtherBytes != 50<<20:
				t.Errorf("%s: PodMemory = %+v, want agent with its current 50 of 128 MiB", name, p)
			case p.GrowthBytes>>20 < test.growth, p.GrowthBytes>>20 > test.growth+10:
				t.Errorf("%s: the growth is %d MiB, want %d or a little more", name, p.GrowthBytes>>20, test.growth)
			}
		})
	}
}
