// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

const (
	// cleanupInterval is the pause between two searches for the directories of deleted pods.
	cleanupInterval = 10 * time.Minute
	// cleanupRate is the number of pods per second about which kube-apiserver is asked. It leaves
	// half of the requests of the node handler to crashes.
	cleanupRate = 10
	// minIdle is the time for which a directory must be unchanged before its removal.
	minIdle = time.Minute
)

// Cleanup removes the empty directories that the kubelet has created for the mounts of pods. The
// kubelet never removes them, and each one lengthens the scans.
type Cleanup struct {
	Root *Root
	// Synced reports whether the pods of the node are known.
	Synced func() bool
	// Unused reports whether a pod is known to be gone, and no container can have mounted its
	// directory below root. The kernel would allow the removal, and then write no cores there.
	Unused func(ctx context.Context, root, namespace, pod string) (bool, error)
}

// Run removes directories until ctx ends.
func (c Cleanup) Run(ctx context.Context) {
	_ = wait.PollUntilContextCancel(ctx, time.Second, true, func(context.Context) (bool, error) { return c.Synced(), nil })
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		removed, err := c.removeAll(ctx)
		if removed > 0 {
			klog.FromContext(ctx).Info("Removed the empty directories of deleted pods", "pods", removed)
		}
		if err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Failed to remove the empty directories of deleted pods; will retry")
		}
	}, cleanupInterval)
}

// removeAll removes the directories of deleted pods. It returns the count and the last error.
// The directories of namespaces stay, because the kubelet may be creating another one in them.
func (c Cleanup) removeAll(ctx context.Context) (removed int, last error) {
	limit := rate.NewLimiter(cleanupRate, 1)
	for namespace := range c.Root.subdirectories(ctx, ".", storage.ValidNamespace) {
		for pod := range c.Root.subdirectories(ctx, namespace, storage.ValidPod) {
			dirs := c.Root.idleDirectories(ctx, path.Join(namespace, pod))
			if len(dirs) == 0 || limit.Wait(ctx) != nil {
				continue
			}
			unused, err := c.Unused(ctx, c.Root.path, namespace, pod)
			if err != nil {
				return removed, err
			}
			if !unused {
				continue
			}
			if err := c.Root.removeDirectories(dirs); err != nil {
				last = err
			} else {
				removed++
			}
		}
	}
	return removed, last
}

// subdirectories returns the valid names of the directories in a directory. It leaves the errors to
// the scans.
func (r *Root) subdirectories(ctx context.Context, name string, valid func(string) bool) iter.Seq[string] {
	return func(yield func(string) bool) {
		dir, err := r.openDir(name)
		if err != nil {
			return
		}
		defer dir.Close()
		for err == nil && ctx.Err() == nil {
			var entries []fs.DirEntry
			entries, err = dir.ReadDir(readDirBatch)
			for _, e := range entries {
				if e.IsDir() && valid(e.Name()) && !yield(e.Name()) {
					return
				}
			}
		}
	}
}

// idleDirectories returns a directory and all directories below it, parents first. It returns nil
// if there is a file among them, or if one has changed within minIdle.
func (r *Root) idleDirectories(ctx context.Context, name string) (dirs []string) {
	ctx, keep := context.WithCancel(ctx)
	defer keep()
	empty := r.walk(ctx, name, func(dir string) {
		if dirs = append(dirs, dir); len(dirs) > maxSearched || !r.isIdle(dir) {
			keep()
		}
	}, func(string, error) bool { return false })
	if !empty {
		return nil
	}
	return dirs
}

func (r *Root) isIdle(name string) bool {
	dir, err := r.openDir(name)
	if err != nil {
		return false
	}
	defer dir.Close()
	info, err := dir.Stat()
	return err == nil && time.Since(info.ModTime()) > minIdle
}

// removeDirectories removes the result of idleDirectories. The kernel removes only empty ones.
func (r *Root) removeDirectories(dirs []string) error {
	for _, name := range slices.Backward(dirs) {
		parent, err := r.openDir(path.Dir(name))
		if err == nil {
			err = errors.Join(unix.Unlinkat(int(parent.Fd()), path.Base(name), unix.AT_REMOVEDIR), parent.Close())
		}
		if err != nil {
			return fmt.Errorf("remove directory %q: %w", name, err)
		}
	}
	return nil
}
