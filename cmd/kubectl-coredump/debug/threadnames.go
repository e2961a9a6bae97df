// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	"time"

	"example.io/coredump/cmd/kubectl-coredump/download"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/storage/contextarchive"
)

// threadNamesTimeout is the maximum time for which a debugger waits for the names.
const threadNamesTimeout = 5 * time.Second

// startThreadNames reads the names of the threads of a dump in the background, by thread ID. The
// returned function waits for them. It returns nil if the dump has no names, or if they cannot be
// read, for example from an earlier version of the server.
func startThreadNames(ctx context.Context, p *download.ProgramFiles) (wait func() map[int64]string) {
	names := make(chan map[int64]string, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, threadNamesTimeout)
		defer cancel()
		names <- threadNames(ctx, p)
	}()
	return func() map[int64]string { return <-names }
}

func threadNames(ctx context.Context, p *download.ProgramFiles) map[int64]string {
	if p.ContextFileSize(contextarchive.ThreadsFile) == 0 {
		return nil
	}
	files, _ := p.CrashContext(ctx, p.Namespace, p.Dump.Name)
	return crash.ParseThreadNames(contextarchive.Find(files, contextarchive.ThreadsFile))
}
