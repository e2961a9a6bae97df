// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"debug/elf"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

// perlHeap fills 1 GiB with a text, and then reads from the address 8.
const perlHeap = `$orders = "order 0815 is paid. "; $orders x= 2**30 / 20; unpack "p", pack "Q", 8`

// TestCoreIsWholeWithoutSpace crashes Debian's perl on a node with less space than --min-free.
func TestCoreIsWholeWithoutSpace(t *testing.T) {
	const debian = "registry.example.com/reports-base:1"
	f := &shared
	f.load(t, debian)
	f.deploy(t, recommended.with("--min-free=1000Ti"))
	f.awaitReady(t)
	ns := f.namespace(t, "no-space")
	user := f.user(t, ns)
	crash := func(t *testing.T, name string) *corev1.Pod {
		pod := distroless(crashing(ns, name, "perl", "-e", perlHeap))
		pod.Spec.Containers[0].Image = debian
		pod.Spec.Containers[0].Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1100Mi")}
		pod = f.create(t, pipe, pod)
		if end := f.awaitEnd(t, pod); end.ExitCode != 139 {
			t.Fatalf("the container has ended with %+v, want the exit code 139", end)
		}
		return pod
	}

	t.Run("the tenant gets the whole core", func(t *testing.T) {
		before := f.metrics(t)
		pod := crash(t, "orders")
		f.awaitCount(t, before, `coredump_nodehandler_direct_uploads_total{result="uploaded"}`, 1)
		d := f.awaitDump(t, pipe, user, pod)
		c := f.download(t, user, d)
		if value := lastOrder(t, c); d.Status.Size < 1<<30 || !strings.Contains(value, "order 0815 is paid.") {
			t.Errorf("the core has %d bytes, and gdb reads %q from its heap; want 1 GiB and the program's text", d.Status.Size, value)
		}
		await(t, func(ctx context.Context) error { return f.event(ctx, ns, pod.Name, "CoreDumpCaptured") })
		if n := f.countEvents(t, pod, "CoreDump"); n != 1 {
			t.Errorf("the pod has %d Events about its core, want only CoreDumpCaptured", n)
		}
		for name, value := range f.metrics(t) {
			if strings.Contains(name, `reason="no-space"`) && value > before[name] {
				t.Errorf("%s has increased, want that no core counts as lost", name)
			}
		}
	})
	t.Run("a kill during the upload leaves the beginning", func(t *testing.T) {
		before := f.metrics(t)
		const sent100MB = `grep -Eqs '^wchar: [0-9]{9}' /dev/null $(pgrep '^corepipe' | sed 's|.*|/proc/&/io|')`
		d, user := f.killDuringDump(t, pipe, 1024, sent100MB, `kill -KILL "$1"`)
		f.checkStackOfCutCore(t, user, d)
		f.awaitCount(t, before, `coredump_nodehandler_direct_uploads_total{result="truncated"}`, 1)
	})
	t.Run("gc removes it", func(t *testing.T) {
		f.prune(t, ns, "maxAge: 1d, keepLast: 0")
		if left, _ := filepath.Glob(filepath.Join(f.store.Data(), ns, "*/*/*")); len(left) > 0 {
			t.Errorf("gc has kept %q, want nothing", left)
		}
	})
	t.Run("without the store, the crash has its stack and its group", func(t *testing.T) {
		restore := f.stopStore(t)
		crash(t, "orders-2")
		restore()
		await(t, func(ctx context.Context) error {
			var list v1alpha1.PodCrashList
			out, err := f.get(ctx, user, api+"/namespaces/"+ns+"/podcrashes?fieldSelector=spec.podName=orders-2")
			if err := errors.Join(err, json.Unmarshal(out, &list)); err != nil || len(list.Items) != 1 {
				return fmt.Errorf("the pod has %d crashes, want one: %w", len(list.Items), err)
			}
			status := list.Items[0].Status
			if s := status.Summary; status.Core.Reason != string(spool.ReasonNoSpace) || len(s.Frames) < 3 || s.Group == nil {
				return fmt.Errorf("the crash has the core %+v and the summary %+v, want no-space, a stack and a group", status.Core, s)
			}
			return nil
		})
	})
}

// lastOrder lets gdb print text from the end of the largest mapping of a core.
func lastOrder(t *testing.T, c core) string {
	t.Helper()
	file, err := elf.Open(c.path)
	required.NoError(t, err)
	defer file.Close()
	heap := slices.MaxFunc(file.Progs, func(a, b *elf.Prog) int { return cmp.Compare(a.Filesz, b.Filesz) })
	return gdb(t, "--core", c, fmt.Sprintf("p *(char *)%d@60", heap.Vaddr+1<<30-1<<20))
}
