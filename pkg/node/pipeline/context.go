// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage/contextarchive"
)

const (
	// gatherTimeout limits the time to gather a crash context. In a scan, other crashes wait for
	// it.
	gatherTimeout = 10 * time.Second
	// maxContext limits the size of the files of the crash context in memory, in bytes.
	maxContext = 8 << 20
)

// gatherContext saves the files of the crash context that are lost when the pod is deleted. The
// dump is also uploaded without them.
func (h *Handler) gatherContext(ctx context.Context, j *job) error {
	saved := func(name string) bool { return j.entry.Has(spool.ContextDir + "/" + name) }
	gathered := saved(contextarchive.PodFile) || saved(contextarchive.ContainerFile) || saved(contextarchive.LogFile)
	if !j.pod.Verified || j.Meta.Collected != nil || j.Suppressed() != "" || j.dump.finished() || gathered {
		return nil
	}
	var errs []error
	for _, f := range h.opts.gather(ctx, j.Crash, j.pod) {
		errs = append(errs, j.entry.WriteFile(spool.ContextDir+"/"+f.Name, f.Data))
	}
	if err := errors.Join(errs...); err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to save crash context; files may be missing in the upload", "dump", j.Entry)
		if j.inScan() {
			j.dump.unsaved.Store(true)
		}
	}
	return nil
}

// gather returns the available files of the crash context that come from outside of the process.
func (o *Options) gather(ctx context.Context, c *publish.Crash, pod identity.Container) []contextarchive.File {
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	id, _ := cgroup.Parse(c.Meta.Cgroup) // valid, because the pod is identified
	files, err := o.Gather(ctx, id, pod)
	if err != nil {
		klog.FromContext(ctx).Info("[coredump] Failed to collect some files of the crash context; storing dump with the others",
			"dump", c.Entry, "err", err)
	}
	for i, f := range files {
		if f.Name == contextarchive.LogFile && o.Exits != nil {
			files[i].Data = lastwords.Separate(f.Data, o.Exits.LastCrash(id.ContainerID), c.Time())
		}
	}
	return files
}

// readContext returns the files of the crash context. Those that could not be saved, as on a full
// disk, are gathered again.
func (f *file) readContext(ctx context.Context) (files []contextarchive.File, err error) {
	if f.laterLog.read != nil {
		f.laterLog.read() // at a shutdown, the upload begins before that is due
	}
	names, err := f.entry.ContextFiles()
	if err != nil {
		return nil, err
	}
	free := int64(maxContext)
	for _, name := range names {
		data, err := f.entry.ReadFile(name, free)
		if err != nil {
			klog.FromContext(ctx).Info("[coredump] Uploading dump without a file of its crash context",
				"dump", f.crash.Entry, "path", name, "reason", err)
			continue
		}
		files = append(files, contextarchive.File{Name: strings.TrimPrefix(name, spool.ContextDir+"/"), Data: data})
		free -= int64(len(data))
	}
	if f.unsaved && f.crash.Container.Verified {
		for _, late := range f.opts.gather(ctx, f.crash, f.crash.Container) {
			if !slices.Contains(names, spool.ContextDir+"/"+late.Name) {
				files = append(files, late)
			}
		}
	}
	return files, nil
}
