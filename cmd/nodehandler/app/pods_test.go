// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/health"
	"example.io/coredump/pkg/node/pod/identity"
)

// A core file is identified at its upload, which can follow a long outage and a restart.
func TestDeletedPodStaysSavedWhileItHasADirectory(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, "shop/with-files/app"), 0o755))
	must(t, os.Mkdir(filepath.Join(dir, dumpdir.SpoolDir), 0o700))
	file := filepath.Join(dir, dumpdir.SpoolDir, "pods.json")
	deleted := time.Now().Add(-2 * identity.IdentifyTimeout).Format(time.RFC3339)
	must(t, os.WriteFile(file, fmt.Appendf(nil, `{"version": 1, "pods": [
		{"namespace": "shop", "name": "with-files", "uid": "u1", "deleted": %[1]q},
		{"namespace": "shop", "name": "without-files", "uid": "u2", "deleted": %[1]q}]}`, deleted), 0o600))
	// The new pod makes the node handler write the file again.
	kubeconfig := serveObjects(t, map[string]string{
		"/api/v1/pods": `{"apiVersion": "v1", "kind": "PodList", "metadata": {"resourceVersion": "1"},
			"items": [{"metadata": {"namespace": "shop", "name": "new", "uid": "u3"}}]}`,
	})
	o, err := parse(t, "--capture=file", "--store=file://"+t.TempDir(), "--node-name=n1", "--kubeconfig="+kubeconfig, dir)
	must(t, err)
	p, err := o.newPods(&health.Components{})
	must(t, err)
	p.restore(t.Context(), dir, newMemory())

	ctx, stop := context.WithCancel(t.Context())
	var running wait.Group
	running.StartWithContext(ctx, p.run)
	err = wait.PollUntilContextTimeout(ctx, time.Millisecond, testTimeout, true, func(context.Context) (bool, error) { return p.synced(), nil })
	stop()
	running.Wait()
	must(t, err)

	data, err := os.ReadFile(file)
	must(t, err)
	var saved struct{ Pods []struct{ Name string } }
	must(t, json.Unmarshal(data, &saved))
	var got []string
	for _, pod := range saved.Pods {
		got = append(got, pod.Name)
	}
	slices.Sort(got)
	if want := []string{"new", "with-files"}; !slices.Equal(got, want) {
		t.Errorf("the file has the pods %q, want %q", got, want)
	}
}
