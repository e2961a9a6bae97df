// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/selfcheck"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// killedStates contains, by the state of a killed process, a file in /proc that it no longer has.
var killedStates = map[string]string{"zombie": "fd/0", "reaped": "stat"}

// crashAndKill lets a process with the name of a test crash. corepipe starts when it is killed, and
// has one of killedStates. crashAndKill also reports whether the kernel has passed a pidfd.
func (h *host) crashAndKill(state string) (m *spool.Meta, pidfd bool) {
	h.t.Helper()
	late := filepath.Join(h.dir, "late")
	script := fmt.Sprintf(`#!/bin/sh
		printf %%s "$5" >"$0.pidfd"
		kill -KILL "$1"
		while [ -e "/proc/$1/%s" ]; do :; done
		exec %s "$@"`, killedStates[state], filepath.Join(h.dir, corepipeName))
	must(h.t, os.WriteFile(late, []byte(script), 0o755))
	h.crashTest(late)
	cmd := exec.Command(filepath.Join(h.dir, corepipeName), selfcheck.Argument)
	kerneltest.StartIn(h.t, h.cgroup, cmd)
	must(h.t, cmd.Start())
	if state == "zombie" {
		h.entry()
	}
	_ = cmd.Wait()
	_, m, _ = h.entry()
	passed, err := os.ReadFile(late + ".pidfd")
	must(h.t, err)
	return m, len(passed) > 0
}

// Its dump would otherwise count as a crash of the node handler, or wait an hour for a container
// that no longer exists.
func TestKilledTestCrashIsNoCrashOfItsPod(t *testing.T) {
	for state := range killedStates {
		t.Run(state, func(t *testing.T) {
			h := newHost(t, func(c *capture.Config) { c.PodUID = victimPod })
			if m, _ := h.crashAndKill(state); m.Verified {
				t.Errorf("meta = %+v, want a dump that belongs to no pod", m)
			}
		})
	}
}

// Without its pod, the dump would be stored even if that has opted out.
func TestKilledProcessOfATenantKeepsItsPod(t *testing.T) {
	for state := range killedStates {
		t.Run(state, func(t *testing.T) {
			if state == "reaped" {
				kerneltest.RequireSockets(t) // kernels with them also keep the cgroup in the pidfd
			}
			h := newHost(t, func(c *capture.Config) { c.PodUID = podPrefix + "ffffffffffff" })
			m, pidfd := h.crashAndKill(state)
			if !pidfd {
				required.Missing(t, "this kernel passes no pidfd to corepipe")
			}
			id, err := cgroup.Parse(m.Cgroup)
			if want := (cgroup.ID{PodUID: victimPod, ContainerID: containerID}); !m.Verified || id != want {
				t.Errorf("meta = %+v (%v), want a verified process of %+v", m, err, want)
			}
		})
	}
}
