// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/storage/contextarchive"
)

// threadNamesTimeout is the maximum time for which a debugger waits for the names.
const threadNamesTimeout = 5 * time.Second

// startThreadNames reads the names of the threads of a dump in the background, by thread ID. The
// returned function waits for them. It returns nil if the dump has no names, or if they cannot be
// read, for example from an earlier version of the server.
func startThreadNames(ctx context.Context, s *cluster.Session, dump *v1alpha1.CoreDump) (wait func() map[int64]string) {
	names := make(chan map[int64]string, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, threadNamesTimeout)
		defer cancel()
		names <- threadNames(ctx, s, dump)
	}()
	return func() map[int64]string { return <-names }
}

func threadNames(ctx context.Context, s *cluster.Session, dump *v1alpha1.CoreDump) map[int64]string {
	stored := dump.Status.Context
	if stored == nil || !slices.ContainsFunc(stored.Files, func(f v1alpha1.ContextFile) bool { return f.Name == contextarchive.ThreadsFile }) {
		return nil
	}
	files, _ := s.CrashContext(ctx, s.Namespace, dump.Name)
	return crash.ParseThreadNames(contextarchive.Find(files, contextarchive.ThreadsFile))
}
