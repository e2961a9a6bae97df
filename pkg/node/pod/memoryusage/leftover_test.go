// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memoryusage

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/test/required"
)

func TestLeftoverCountsOnlyFilesThatTakeMemoryFromTheRun(t *testing.T) {
	const podFiles = 500<<20 + 4096 // the container app has the last page
	next := cgroup.ID{PodUID: app.PodUID, ContainerID: strings.Repeat("b", 64)}
	systemd := strings.ReplaceAll(app.PodUID, "-", "_")
	for _, path := range []string{
		"kubepods/burstable/pod" + app.PodUID + "/" + app.ContainerID,
		"kubepods.slice/kubepods-pod" + systemd + ".slice/crio-" + app.ContainerID + ".scope",
	} {
		for name, test := range map[string]struct {
			podLimit string
			running  []cgroup.ID
			want     int64
		}{
			"files of an ended run":      {"536870912", nil, podFiles},
			"files of a running sidecar": {"536870912", []cgroup.ID{app}, 500 << 20},
			"pod with more memory":       {"2147483648", nil, 0},
			"pod without a limit":        {"max", nil, 0},
		} {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t, 2, path)
				n.run(time.Second, constant(30))
				n.running = test.running
				n.update()
				required.NoError(t, os.WriteFile(n.dir+"/../memory.max", []byte(test.podLimit), 0o644))
				required.NoError(t, os.WriteFile(n.dir+"/../memory.stat", fmt.Appendf(nil, "anon 0\nshmem %d\n", podFiles), 0o644))
				if got := n.Leftover(next, 512<<20); got != test.want {
					t.Errorf("%s in %s: Leftover = %d, want %d", name, path, got, test.want)
				}
			})
		}
	}
}
