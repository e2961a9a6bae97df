// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/health"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestNodeHandlerRepairsItsSpool(t *testing.T) {
	t.Parallel()
	dir, store := t.TempDir(), "file://"+t.TempDir()
	path := filepath.Join(dir, dumpdir.SpoolDir)
	addToSpool(t, dir, corefiletest.Core(5000, 1))
	must(t, errors.Join(os.Chmod(path, 0o777), os.Mkdir(filepath.Join(dir, dumpdir.QuarantineDir), 0o755)))
	h := startProcess(t, nil, "--store="+store, dir)
	await := func(dumps ...string) {
		t.Helper()
		h.eventually(t, "the dumps are stored, and the old spool is removed", func() bool {
			unsafe, err := spool.Unsafe(path)
			waiting, _ := filepath.Glob(path + "/ready/*")
			return err == nil && len(unsafe)+len(waiting) == 0 && slices.Equal(uploaded(t, store), dumps)
		})
	}
	await("n1 5000")
	must(t, os.Chmod(path, 0o777)) // while it runs
	(&dumps{dir: dir}).add(t, 0, 6000)
	h.eventually(t, "both replacements are reported", func() bool {
		log := h.output()
		return strings.Contains(log, "chown -R") && strings.Contains(log, "_unknown/: 1") && strings.Contains(log, "_unknown/: 0")
	})
	await("n1 5000", "pod-0 6000")
	must(t, h.terminate(t))
}

func TestStateInMemoryOutlivesTheSpool(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, dumpdir.SpoolDir)
	must(t, os.Mkdir(path, 0o700))
	must(t, os.WriteFile(path+"/pods.json",
		[]byte(`{"version": 1, "pods": [{"namespace": "shop", "name": "gone", "uid": "u1"}]}`), 0o600))
	o, err := parse(t, "--store=file:///x", "--cgroup-root=", "--capture-exits", "--node-name=n1",
		"--kubeconfig="+serveObjects(t, nil), dir)
	must(t, err)
	m := newMemory()
	start := func() *crashes {
		p, err := o.newPods(&health.Components{})
		must(t, err)
		p.restore(t.Context(), dir, m)
		c, err := o.newCrashes(t.Context(), base{
			memory: m, bucket: &storagetest.Memory{}, pods: p, components: &health.Components{},
		})
		must(t, err)
		t.Cleanup(func() { c.spool.Close(); p.spool.Close() })
		return c
	}
	pod := admission.Pod{Namespace: "shop", Name: "loop"}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	save := func(c *crashes) {
		c.admitter.Persist(ended, c.spool.State(spool.DumpCounts), time.Hour, func(err error) { t.Errorf("save the counts: %v", err) })
		c.pods.Kubernetes.Run(ended)
	}
	first := start()
	first.admitter.Count(pod, spool.Outcome{Size: 1})
	must(t, first.watcher.AddCrash("3f1c", time.Now()))
	save(first)
	must(t, os.Chmod(path, 0o777))
	for _, when := range []string{"in the new spool", "after a restart"} {
		c := start()
		_, knowsPod := c.pods.KnownContainer("shop", "gone", "app", time.Now())
		if kept := c.admitter.Counts(pod).Kept; kept != 1 || !knowsPod || c.watcher.LastCrash("3f1c").IsZero() {
			t.Errorf("%s, the count is %d, the pod is known: %t, and the last crash is at %v; want all as before",
				when, kept, knowsPod, c.watcher.LastCrash("3f1c"))
		}
		save(c)
		m = newMemory()
	}
}

func TestUninstallKnowsUnsafeSpools(t *testing.T) {
	m := newMachine(t, "core")
	for _, core := range []string{"old", "new"} {
		must(t, os.Chmod(m.spool.Path(), 0o777))
		addToSpool(t, m.options.dir, []byte(core))
	}
	if out := m.uninstall(t); !strings.Contains(out, "Kept 2 dumps in") || strings.Count(out, ".spool.unsafe-") != 1 {
		t.Errorf("printed %q, want two dumps, and only the unsafe spool that has one", out)
	}
	m.uninstall(t, "--purge")
	if _, err := os.Stat(m.options.dir); err == nil {
		t.Errorf("after --purge, the files are %q; want none", listFiles(t, m.options.dir))
	}
}
