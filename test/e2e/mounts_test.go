// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

func TestDiskThatIsMountedLaterGetsTheNextCore(t *testing.T) {
	f := &shared
	for _, c := range []struct {
		mode
		permissions string
	}{{pipe, "755"}, {file, "1777"}} {
		t.Run(string(c.mode.mode), func(t *testing.T) {
			f.deploy(t, c.mode)
			f.awaitReady(t)
			before, err := f.handlerPod(t.Context())
			required.NoError(t, err)
			ns := f.namespace(t, "late-disk-"+string(c.mode.mode))

			mustRun(t, "mount", "--types=tmpfs", "--options=size=128m,nosuid,nodev,noexec,mode="+c.permissions, "tmpfs", watched)
			defer f.replaceNodeHandler(t)
			defer mustRun(t, "umount", "--lazy", watched)
			for _, name := range []string{"next", "later"} {
				pod := f.create(t, c.mode, crashing(ns, name, "/crash", "-m", "8"))
				checkCore(t, f.download(t, f.cluster.Admin, f.awaitDump(t, c.mode, f.cluster.Admin, pod)), 8, 1)
			}
			f.awaitReady(t)
			if after, err := f.handlerPod(t.Context()); err != nil || after.UID != before.UID {
				t.Errorf("the pod of the node handler was replaced (%v), want the same pod", err)
			}
			f.awaitUploads(t)
		})
	}
}

func TestHostWithoutSharedMountsHasADocumentedCure(t *testing.T) {
	f := &shared
	f.deploy(t, pipe)
	mustRun(t, "mount", "--bind", "--make-private", watched, watched)
	defer mustRun(t, "umount", "--lazy", watched)
	f.inSystem(t, "delete pods --selector=app.kubernetes.io/name=coredump-nodehandler")
	documented := f.commandIn(t, "docs/troubleshooting.md", "is not a shared or slave mount")
	await(t, func(ctx context.Context) error {
		pod, err := f.handlerPod(ctx)
		if err != nil {
			return err
		}
		for _, s := range pod.Status.ContainerStatuses {
			if w := s.State.Waiting; w != nil && w.Reason == "CreateContainerError" && strings.Contains(w.Message, documented) {
				return nil
			}
		}
		return fmt.Errorf("the node handler has the status %+v, want the error %q", pod.Status.ContainerStatuses, documented)
	})

	cured := pipe
	cured.components = append([]string{"private-mounts"}, pipe.components...)
	f.deploy(t, cured)
	f.awaitDump(t, pipe, f.cluster.Admin, f.create(t, pipe, crashing(f.namespace(t, "private-mounts"), "web", "/crash")))
	f.awaitUploads(t)
}
