// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"context"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/storage/contextarchive"
)

// crashContext is the downloaded crash context of a dump.
type crashContext struct {
	dump  string
	files []contextarchive.File
}

// ContextFile returns a file in the crash context of a dump, or nil if there is none. Further files
// of the same dump need no request. It is safe for concurrent use.
func (d *Downloader) ContextFile(ctx context.Context, dump *v1alpha1.CoreDump, name string) ([]byte, error) {
	if cluster.ContextFileSize(dump, name) == 0 {
		return nil, nil
	}
	last := d.lastContext.Load()
	if last == nil || last.dump != dump.Name {
		files, err := d.CrashContext(ctx, d.Namespace, dump.Name)
		if err != nil {
			return nil, err
		}
		last = &crashContext{dump.Name, files}
		d.lastContext.Store(last)
	}
	return contextarchive.Find(last.files, name), nil
}
