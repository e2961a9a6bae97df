// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/memoryusage"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

// cgroups contains the files of the container of newMeta, with the names of both versions.
type cgroups struct {
	t     *testing.T
	dir   string
	kills int
}

func (c *cgroups) write(name, text string) {
	must(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600))
}

func (c *cgroups) use(mib int) {
	c.write("memory.stat", fmt.Sprintf("anon %d\nshmem 0\ntotal_rss %[1]d\ntotal_shmem 0\n", mib<<20))
}

func (c *cgroups) kill(processes int) {
	c.kills += processes
	for _, name := range []string{"memory.oom_control", "memory.events", "../memory.events"} {
		c.write(name, fmt.Sprintf("oom_kill_disable 0\noom_kill %d\n", c.kills))
	}
}

// sampleCgroups starts a Sampler for a version of cgroups.
func sampleCgroups(t *testing.T, version, earlierKills int) (*cgroups, *memoryusage.Sampler) {
	t.Helper()
	id, err := cgroup.Parse(newMeta().Cgroup)
	must(t, err)
	root := t.TempDir()
	c := &cgroups{t: t, dir: filepath.Join(root, "memory/kubepods/pod"+id.PodUID, id.ContainerID)}
	must(t, os.MkdirAll(c.dir, 0o700))
	c.write("../../../memory.limit_in_bytes", "0")
	c.write("../../../cgroup.controllers", "memory")
	c.use(1)
	c.kill(earlierKills)
	if version == 2 {
		root += "/memory"
	}
	s, err := memoryusage.New(root, func() []cgroup.ID { return []cgroup.ID{id} })
	must(t, err)
	go s.Run(t.Context())
	return c, s
}

func TestOnlyAnOOMKillAtTheEndExplainsAnExit(t *testing.T) {
	const oom = "out of memory"
	// history contains what happens: a kill 46 seconds (old) or 6 seconds (recent) before the end,
	// or after the last sample (last), and other facts.
	for _, test := range []struct {
		history        string
		code           int32
		reason, v1, v2 string
	}{
		{"old", 1, "OOMKilled", "exit code 1", "exit code 1"},
		{"old in a Job", 1, "OOMKilled", "exit code 1", "exit code 1"},
		{"old", 137, "OOMKilled", oom, "exit code 137"},
		{"old deleted", 137, "OOMKilled", "", ""},
		{"old last", 137, "OOMKilled", oom, oom},
		{"old full last", 1, "OOMKilled", oom, oom},
		{"old recent", 1, "OOMKilled", oom, oom},
		{"last", 1, "OOMKilled", oom, oom},
		{"recent", 137, "Error", oom, oom},
		{"last", 137, "Error", "exit code 137", oom},
		{"last in sidecar", 137, "Error", "exit code 137", "exit code 137"},
		{"no kill", 137, "Error", "exit code 137", "exit code 137"},
	} {
		for version, want := range map[int]string{1: test.v1, 2: test.v2} {
			t.Run(fmt.Sprintf("v%d %s %d", version, test.history, test.code), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c, sampler := sampleCgroups(t, version, 0)
					f := newFixture(t)
					f.identity.result.Restarts = !strings.Contains(test.history, "Job")
					r := &fakeRuntime{}
					f.recordExits(t, r, "", func(o *testOptions) { o.Memory = sampler })
					count := func(word string) int { return strings.Count(test.history, word) }
					f.watch(t, 11*time.Second)
					c.kill(count("old"))
					c.use(1 + 90*count("full"))
					f.watch(t, 40*time.Second)
					c.kill(count("recent"))
					if count("deleted") > 0 {
						r.requested = time.Now()
					}
					f.watch(t, 6*time.Second)
					c.kill(count("last"))
					must(t, os.RemoveAll(c.dir))
					_, status := r.end("shop", "app", test.code, test.reason)
					status.Resources = &runtimeapi.ContainerResources{Linux: &runtimeapi.LinuxContainerResources{MemoryLimitInBytes: 96 << 20}}
					r.start("proxy")
					if count("sidecar") > 0 {
						r.statuses[1].Reason = "OOMKilled"
					}
					if got, _, _ := strings.Cut(strings.Join(f.watch(t, promised), ", "), ":"); got != want {
						t.Errorf("the exit is reported as %q, want %q", got, want)
					}
					for _, reported := range f.reports {
						if got := reported.PodCrash().Spec.Process.Exit.Reason; got != test.reason {
							t.Errorf("the record has the reason %q, want %q as in the runtime", got, test.reason)
						}
					}
				})
			})
		}
	}
}

func TestOnlyACoreWithAFullHeapHasSamples(t *testing.T) {
	for function, want := range map[string]bool{"node::OOMErrorHandler": true, "Throw": false} {
		synctest.Test(t, func(t *testing.T) {
			_, sampler := sampleCgroups(t, 2, 0)
			f := newFixture(t)
			f.recordExits(t, &fakeRuntime{}, "", func(o *testOptions) { o.Memory = sampler })
			f.watch(t, 11*time.Second)
			w, crash := f.begin(t)
			f.Decide(t.Context(), crash)
			must(t, w.WriteFile(spool.TraceFile, bytes.ReplaceAll(runtimeReport(t), []byte("Throw"), []byte(function))))
			c, err := publish.Load(f.end(t, w, crash, outcomeOf(f.Traced(t.Context(), crash))))
			must(t, err)
			if got := c.CoreDump().Spec.Process.Memory; (got != nil) != want || c.PodCrash().Spec.Process.Memory != got {
				t.Errorf("the crash in %s has the memory %+v, want samples: %t", function, got, want)
			}
		})
	}
}
