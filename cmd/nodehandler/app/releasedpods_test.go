// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/released"
)

// These tests start with crashes that a release has not identified, so they need its pods.

// The pods later and allowed have a hard limit of 0 for cores, and only allowed has the annotation
// that lifts it. Others could write to the spool while second waited. In the directory unsafe, that
// has happened again before third crashed.
func TestLimitsAndUnsafeSpoolsOfReleaseApply(t *testing.T) {
	t.Parallel()
	pods := []releasedPod{
		{"second", "f46907ab-5e1f-452a-bf27-d3e5dbfdcdb6", "b72aa8d5617557f2a959dd4e0a736ff537fabc6bed6a79de07d9eb00bbdd8262", ""},
		{"later", "b864bde5-ebbc-4cd1-a0cf-c0a2ac7facb7", "516153c522112297a961fddc33bbffc71cc5b3a668d7e1fc76df79ca686c81df", ""},
		{"odd", "86f56b12-9385-425e-adf4-664a5aff6bf3", "1d666435cc648c752df5d407d876a934a4dd9ec7eba21c5ca332e4e29382192c", ""},
		{"third", "d07f85f0-8451-44ff-ac9d-38d41226fb72", "58d0d53b26e8d5d5be59ef00475c10096e8cfab58bdd705d08dde6041bbb2ec0", ""},
		{"allowed", "4d57fda5-69cd-481a-8b38-1ec1f7db3bf3", "1fb2c2847993e68d0657112799d69d337a6b43f26a88eec6c7dc70fd53100e22",
			`"coredump.example.io/capture": "enabled"`},
	}
	const unknown = "_unknown/node-1 "
	for dir, want := range map[string][]string{
		"node":   {unknown + "3b8d13f0", "shop/allowed d4948d9a", "shop/odd ba36fabd"},
		"unsafe": {unknown + "3b8d13f0", unknown + "ba36fabd", unknown + "d4948d9a", "shop/third a0fb5b0b"},
	} {
		t.Run(dir, func(t *testing.T) {
			dir := filepath.Join(released.ExtractFile(t, "61837dab", "crashes.tar.gz"), dir)
			must(t, os.RemoveAll(filepath.Join(dir, "core-tiny-1799405367-9-11"))) // depends on a pod that is forgotten
			store := "file://" + t.TempDir()
			h := startProcess(t, nil, "--store="+store, "--kubernetes=required", "--kubeconfig="+servePodsOfShop(t, "2027-01-08T10:48:28Z", pods),
				"--events=false", "--node-name=node-1", dir)
			h.eventually(t, "the unsafe spool is removed", func() bool {
				left, _ := filepath.Glob(filepath.Join(dir, ".spool.unsafe-*"))
				return left == nil
			})
			h.drainOnly(t, dir, "ready")

			var got []string
			for _, d := range storagetest.Dumps(t, openStore(t, store)) {
				got = append(got, fmt.Sprintf("%s/%s %.8s", d.Namespace, d.Spec.PodName, d.Status.SHA256))
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("the dumps are %q, want %q", got, want)
			}
		})
	}
}

// Two pods crashed while no node handler ran. An administrator then removed the core of lost.
func TestEntryOfReleaseWithoutItsCoreGetsARecord(t *testing.T) {
	t.Parallel()
	kubeconfig := servePodsOfShop(t, "2027-01-09T22:12:37Z", []releasedPod{
		{"waiting", "3d8cb447-f087-4339-9b01-f44e03104d69", "b68f292377d8e688b01c7f74dc4c2319d1f4b5c3d18aa7f92daafeadcaacff40", ""},
		{"lost", "93123cdd-166a-49f9-949e-c631e133cb02", "95f5f04933eeb05226f677bc78160de7271fbd752b5e7abf6533a84773a1d7cd", ""},
	})
	dir := filepath.Join(released.ExtractFile(t, "1d4bd995", "crashes.tar.gz"), "node")
	store := "file://" + t.TempDir()
	h := startProcess(t, nil, "--store="+store, "--kubernetes=required", "--kubeconfig="+kubeconfig,
		"--events=false", "--node-name=node-1", dir)
	h.drainOnly(t, dir, "ready", "records")

	bucket := openStore(t, store)
	var got []string
	for _, d := range storagetest.Dumps(t, bucket) {
		got = append(got, fmt.Sprintf("dump of %s: %.8s", d.Spec.PodName, d.Status.SHA256))
	}
	for l, err := range storage.NewCrashes(bucket).ListUpTo(t.Context(), storage.Scope{}, "", 100) {
		must(t, err)
		core := l.Record.Status.Core
		got = append(got, fmt.Sprintf("record of %s: %s (%s)", l.Record.Spec.PodName, core.State, core.Reason))
	}
	slices.Sort(got)
	want := []string{"dump of waiting: 1831d132", "record of lost: Missing (file-changed)", "record of waiting: Stored ()"}
	if !slices.Equal(got, want) {
		t.Errorf("the store has %q, want %q", got, want)
	}
}

// releasedPod is a pod with one container. annotations contains the members of a JSON object.
type releasedPod struct{ name, uid, container, annotations string }

// servePodsOfShop serves pods that have run since a time, and returns the path of a kubeconfig.
func servePodsOfShop(t *testing.T, since string, pods []releasedPod) (kubeconfig string) {
	t.Helper()
	var items []string
	for _, p := range pods {
		items = append(items, fmt.Sprintf(`{"metadata": {"namespace": "shop", "name": %q, "uid": %q,
				"creationTimestamp": %q, "annotations": {%s}},
			"spec": {"nodeName": "node-1", "containers": [{"name": "app"}]},
			"status": {"phase": "Running", "containerStatuses": [{"name": "app", "containerID": "containerd://%s",
				"state": {"running": {"startedAt": %[3]q}}}]}}`, p.name, p.uid, since, p.annotations, p.container))
	}
	return serveObjects(t, map[string]string{
		"/api/v1/namespaces/kube-system": `{"apiVersion": "v1", "kind": "Namespace",
			"metadata": {"name": "kube-system", "uid": "98c2bded-d1f0-52e2-a946-3a2a0ccd8667"}}`,
		"/api/v1/namespaces/shop": `{"apiVersion": "v1", "kind": "Namespace",
			"metadata": {"name": "shop", "uid": "a8fd5300-06f2-541e-8b69-ded0c0c7c233", "creationTimestamp": "2024-01-01T00:00:00Z"}}`,
		"/api/v1/pods": `{"apiVersion": "v1", "kind": "PodList", "metadata": {"resourceVersion": "1"},
			"items": [` + strings.Join(items, ",") + `]}`,
	})
}
