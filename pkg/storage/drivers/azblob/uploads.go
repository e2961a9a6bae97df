// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"context"
	"iter"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"example.io/coredump/pkg/storage"
)

// Uploads implements httpstore.Client. It yields the blobs that only have uncommitted blocks. A
// list can include them with a length of 0, but does not distinguish them from empty blobs. It
// yields none if the credentials cannot remove them, because Azure removes them after a week.
func (s *store) Uploads(ctx context.Context, prefix string) iter.Seq2[storage.Upload, error] {
	return func(yield func(storage.Upload, error) bool) {
		if s.writesDenied(ctx, prefix) {
			return
		}
		include := container.ListBlobsInclude{UncommittedBlobs: true}
		for obj, err := range s.blobs(ctx, container.ListBlobsFlatOptions{Prefix: &prefix, Include: include}) {
			committed := obj.Size > 0
			if err == nil && !committed {
				committed, err = s.committed(ctx, obj.Key)
			}
			if err == nil && (committed || obj.LastModified.IsZero()) { // without a time, a current upload would look old
				continue
			}
			if !yield(storage.Upload{Key: obj.Key, ID: "blocks", Initiated: obj.LastModified}, err) || err != nil {
				return
			}
		}
	}
}

// writesDenied reports whether the store denies the request with which removeBlocks begins. The
// condition of the request is never met, so it changes nothing.
func (s *store) writesDenied(ctx context.Context, prefix string) bool {
	_, err := s.container.NewBlockBlobClient(prefix+storage.NodePrefix+"permission-test").CommitBlockList(ctx, nil,
		&blockblob.CommitBlockListOptions{AccessConditions: ifMatch("0x0")})
	return kindOf(err) == storage.ErrDenied
}

// committed reports whether a list without uncommitted blobs contains the name.
func (s *store) committed(ctx context.Context, name string) (bool, error) {
	for obj, err := range s.blobs(ctx, container.ListBlobsFlatOptions{Prefix: &name}) {
		return obj.Key == name, err // the list is sorted
	}
	return false, nil
}

// AbortUpload implements httpstore.Client.
func (s *store) AbortUpload(ctx context.Context, u storage.Upload) error {
	return s.removeBlocks(ctx, u.Key)
}
