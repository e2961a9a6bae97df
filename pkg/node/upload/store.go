// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"errors"
	"io"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// Key returns the key of the dump. The record must be identified.
func (c *Core) Key() storage.Key {
	return storage.Key{Namespace: c.Record.Namespace, Pod: c.Record.Spec.PodName, Container: c.Record.Spec.ContainerName, ID: c.ID}
}

// Store completes the record of a dump, and commits it with the core and the crash context, which
// may be empty. It reads the file once, from front to back. If file implements io.ReaderAt, Store
// also finds information that is after the memory in the core, as in cores of gdb.
//
// Store returns storage.ErrExists if the dump exists. It uses the fields Context and CheckWritable
// of stored, and the fields of opts for compression and size.
func Store(ctx context.Context, dumps *storage.Dumps, c *Core, file io.Reader, stored storage.Body, opts Options) error {
	body := newBody(c, file, opts)
	stored.Reader = body
	stored.Codec = body.codec
	stored.MaxSize = body.limit
	err := dumps.Commit(ctx, c.Key(), stored, func(obj storage.Object) (*v1alpha1.CoreDump, error) {
		return completeRecord(c, body, obj)
	})
	if cause := body.close(); cause != nil && err != nil {
		return cause // more specific than the error of the store
	}
	return err
}

// storeFile is like Store. If a compressed file is cut short, it reads the file again, and stores
// the part of the core that can be decompressed, because downloads need a complete stream.
func storeFile(
	ctx context.Context, dumps *storage.Dumps, c *Core, file fileReader, stored storage.Body, opts Options,
) error {
	err := Store(ctx, dumps, c, file, stored, opts)
	cut, isCut := errors.AsType[*cutFile](err)
	if !isCut {
		return err
	}
	z, err := c.Codec.NewReader(io.NewSectionReader(file, 0, c.Size))
	if err != nil {
		return err
	}
	defer z.Close()
	c.Codec = storage.CodecNone
	c.Size = cut.size
	// file is at its end, where it only reports whether it has changed.
	return Store(ctx, dumps, c, io.MultiReader(io.LimitReader(untilCut{z}, cut.size), file), stored, opts)
}

// untilCut reads from a decoder, and ends without an error where its data ends.
type untilCut struct{ decoder io.Reader }

func (r untilCut) Read(p []byte) (int, error) {
	n, err := r.decoder.Read(p)
	if errors.Is(err, storage.ErrCorrupt) {
		err = io.EOF
	}
	return n, err
}
