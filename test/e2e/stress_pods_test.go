// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// Tenants control the size of pods. The context of a large pod must not end the node handler,
// because its uploads would start again.
func TestLargePodsDoNotExceedMemoryOfNodeHandler(t *testing.T) {
	const pods, crashes = 6, 6
	f := &shared
	m := pipe.with(highLimits...)
	f.deploy(t, m)
	f.awaitReady(t)
	ns := f.namespace(t, "large-pod")
	user := f.user(t, ns)
	before := nodeHandlers()
	if len(before) != 1 {
		t.Fatalf("node handlers %v, want 1", before)
	}
	if limit, err := memoryLimit(before[0]); err != nil || limit != handlerMemory<<10 {
		t.Fatalf("the cgroup of the node handler has a limit of %d bytes (%v), want %d", limit, err, handlerMemory<<10)
	}
	large := make([]*corev1.Pod, pods)
	for i := range large {
		pod := crashing(ns, fmt.Sprint("large-", i), "/crash", "-c", fmt.Sprint(crashes), "-p", "50")
		pod.Spec.Containers[0].Env = slices.Repeat([]corev1.EnvVar{{Name: "A"}}, 100_000)
		large[i] = f.create(t, m, pod)
	}
	total := 0
	for _, pod := range large {
		f.awaitPod(t, ns, pod.Name, podEnded)
		dumps := f.awaitDumps(t, user, pod, len(f.delivered(t, pod)))
		if total += len(dumps); len(dumps) == 0 {
			continue
		}
		if summary := f.context(t, user, dumps[0])["pod.json"]; !strings.Contains(summary, `"tooLarge": true`) {
			t.Errorf("pod.json does not say that the pod is too large: %.400s", summary)
		}
	}
	if total < pods*crashes/2 {
		t.Errorf("%d dumps of %d crashes, too few for a result", total, pods*crashes)
	}
	if after := nodeHandlers(); !slices.Equal(after, before) {
		t.Errorf("the node handler was killed: it was process %v and is %v\n%s", before, after, f.handlerLog())
	}
	checkMemory(t, before[0])
}

// memoryLimit returns the memory limit of the cgroup of a process, in bytes.
func memoryLimit(pid int) (int, error) {
	groups, err := nodeFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(groups) {
		controllers, path, _ := strings.Cut(strings.SplitN(strings.TrimSpace(line), ":", 2)[1], ":")
		file := ""
		switch controllers {
		case "memory":
			file = filepath.Join("/sys/fs/cgroup/memory", path, "memory.limit_in_bytes")
		case "":
			file = filepath.Join("/sys/fs/cgroup", path, "memory.max")
		}
		if limit, err := nodeFile(file); err == nil {
			return strconv.Atoi(strings.TrimSpace(limit))
		}
	}
	return 0, fmt.Errorf("process %d has no memory limit: %s", pid, groups)
}
