// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"fmt"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
)

// contextTimeout is the maximum time to collect a crash context, which must not delay the upload of
// the core for long.
const contextTimeout = 10 * time.Second

// crashContext returns the context archive of the dump, if there is one. If it fails, the dump is
// uploaded without a context. Only one context is read at a time.
func (t *task) crashContext(ctx context.Context, o *Opened) contextarchive.Archive {
	if o.Context == nil {
		return contextarchive.Archive{}
	}
	select {
	case t.pool.contextSlot <- struct{}{}:
		defer func() { <-t.pool.contextSlot }()
	case <-ctx.Done():
		return contextarchive.Archive{}
	}
	collectCtx, cancel := context.WithTimeout(ctx, contextTimeout)
	defer cancel()
	archive, err := encodeContext(collectCtx, o.Context)
	t.progress()
	if err != nil && ctx.Err() == nil {
		t.logger(ctx).Error(err, "[coredump] Uploading dump without its crash context (log, pod status and process information)")
	}
	return archive
}

func encodeContext(ctx context.Context, collect func(context.Context) ([]contextarchive.File, error)) (contextarchive.Archive, error) {
	files, err := collect(ctx)
	if err != nil {
		return contextarchive.Archive{}, fmt.Errorf("collect crash context: %w", err)
	}
	if len(files) == 0 {
		return contextarchive.Archive{}, nil
	}
	archive, err := contextarchive.Encode(files)
	if err == nil && len(archive.Data) > storage.MaxContextSize {
		return contextarchive.Archive{}, fmt.Errorf("the crash context has %d bytes: at most %d are allowed", len(archive.Data), storage.MaxContextSize)
	}
	return archive, err
}
