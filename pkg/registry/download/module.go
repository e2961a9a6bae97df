// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"context"
	"errors"
	"fmt"
	"io"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/registry/download/tarball"
	"example.io/coredump/pkg/storage"
)

// prepareModule returns the content of a response with a module of the namespace of a dump. The
// namespace and its UID are those of the record, so a module is accessible to exactly the users who
// can download the dump. The content has no ID and therefore no ranges: two files with the same
// build ID can differ, for example if one of them is stripped.
func (t *transfer) prepareModule(ctx context.Context, r *v1alpha1.CoreDump, buildID string) (content, error) {
	m := storage.Module{Namespace: r.Namespace, NamespaceUID: r.Spec.NamespaceUID, BuildID: buildID}
	info, err := t.Server.Modules.Info(ctx, m)
	if errors.Is(err, storage.ErrNotFound) || errors.Is(err, storage.ErrInvalid) { // old records have no namespace UID
		return content{}, apistatus.NotFound(t.Resource, t.name, fmt.Sprintf("no executable or library with build ID %s is "+
			"stored; the node handler stores these files during a crash if it runs with --store-modules or the namespace has "+
			"the label coredump.example.io/store-modules=enabled", buildID))
	}
	if err != nil {
		return content{}, err
	}
	t.size = info.Size
	file := tarball.File{
		Name: buildID, Size: info.Size,
		Open: func(ctx context.Context) (io.ReadCloser, error) { return t.Server.Modules.Open(ctx, m, info) },
	}
	if t.format == storedModuleFormat {
		if file.Size, file.Open, err = t.Server.Modules.Stored(ctx, m); err != nil {
			return content{}, err
		}
		t.file = t.name + ".module.zst"
		t.format.MediaType += fmt.Sprintf("; size=%d; sha256=%s", info.Size, info.SHA256) // the client verifies them
	}
	archive, err := tarball.Single(file)
	return content{archive: archive}, err
}
