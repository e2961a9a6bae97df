// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	"time"

	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/storage/contextarchive"
)

// threadNamesTimeout is the maximum time for which a debugger waits for the names.
const threadNamesTimeout = 5 * time.Second

// startThreadNames reads the names of the threads of a dump in the background, by thread ID. The
// returned function waits for them. It returns none if the dump has none, or if they cannot be
// read, for example from an earlier version of the server.
func startThreadNames(ctx context.Context, p *dumpfiles.ProgramFiles) (wait func() map[int64]string) {
	names := make(chan map[int64]string, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, threadNamesTimeout)
		defer cancel()
		data, _ := p.ContextFile(ctx, p.Dump, contextarchive.ThreadsFile)
		names <- text.ParseThreadNames(data)
	}()
	return func() map[int64]string { return <-names }
}
