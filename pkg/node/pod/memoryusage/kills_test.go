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

	"example.io/coredump/test/required"
)

// With crun and the systemd driver, the processes of a container are one level below its cgroup.
func TestKillOfAWorkerIsCountedOnceWithCrun(t *testing.T) {
	scope := "kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod" + strings.ReplaceAll(app.PodUID, "-", "_") +
		".slice/crio-" + app.ContainerID + ".scope"
	for version, killsOfScope := range map[int]int{1: 0, 2: 1} {
		t.Run(fmt.Sprint("v", version), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t, version, scope)
				processes := n.dir + "/container"
				required.NoError(t, os.Mkdir(processes, 0o755))
				setKills := func(dir string, kills int) {
					required.NoError(t, os.WriteFile(dir+"/"+n.cgroups.events, fmt.Appendf(nil, "oom_kill %d\n", kills), 0o644))
				}
				setKills(n.dir, 0)
				setKills(processes, 0)
				n.run(8*time.Second, constant(1))
				setKills(n.dir, killsOfScope)
				setKills(processes, 1)
				n.run(40*time.Second, constant(1))
				if got := n.Increases(app); len(got) != 1 || got[0].Count != 1 {
					t.Errorf("Increases = %+v, want one kill", got)
				}
				end := time.Now()
				required.NoError(t, os.RemoveAll(processes)) // a sample can find only the scope
				n.run(slowest, constant(0))
				if got := n.Kill(app, end, 512<<20); got != KillEarlier {
					t.Errorf("Kill 40 seconds after the kill = %d, want KillEarlier (%d)", got, KillEarlier)
				}
			})
		})
	}
}
