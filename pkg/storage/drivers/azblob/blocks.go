// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/minio/crc64nvme"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// blocks is an upload in blocks.
type blocks struct {
	client *blockblob.Client
	// name is random, so that concurrent uploads of the same blob have different blocks.
	name [16]byte
	ids  []string
	sum  hash.Hash64 // of all bytes
	size int64       // in bytes
}

// PutParts implements httpstore.Client with uncommitted blocks.
func (s *store) PutParts(ctx context.Context, name string, data *httpstore.Upload,
	opts storage.PutOptions) (storage.Object, error) {
	u := &blocks{client: s.container.NewBlockBlobClient(name), sum: crc64nvme.New()}
	_, _ = rand.Read(u.name[:]) // never fails
	err := data.Send(ctx, u.next)
	if err == nil {
		metadata, checksum := describe(u.sum.Sum64())
		var out blockblob.CommitBlockListResponse
		err = data.Repeat(ctx, func() (err error) {
			out, err = u.client.CommitBlockList(ctx, u.ids, &blockblob.CommitBlockListOptions{
				HTTPHeaders: headers(opts), Metadata: metadata, AccessConditions: condition(opts),
			})
			return err
		})
		if err == nil {
			return storage.Object{Size: u.size, ETag: unquote(out.ETag), Checksum: checksum}, nil
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.opts.Timeout)
	defer cancel()
	if removeErr := s.removeBlocks(ctx, name); removeErr != nil {
		err = fmt.Errorf("%w; failed to remove the unfinished upload: %v", err, explain(removeErr))
	}
	return storage.Object{}, err
}

// next adds a block and returns the function that sends it. All IDs of a blob need the same length.
func (u *blocks) next(data []byte) func(context.Context) error {
	n := uint32(len(u.ids))
	id := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(u.name[:], n))
	u.ids = append(u.ids, id)
	u.size = u.size + int64(len(data))
	u.sum.Write(data)
	return func(ctx context.Context) error {
		sum := crc64nvme.Checksum(data)
		out, err := u.client.StageBlock(ctx, id, body(data),
			&blockblob.StageBlockOptions{TransactionalValidation: blob.TransferValidationTypeCRC64(sum)})
		if err == nil {
			err = confirm(data, sum, out.ContentCRC64, out.ContentMD5)
		}
		if err != nil {
			return fmt.Errorf("block %d: %w", n+1, err)
		}
		return nil
	}
}

// removeBlocks removes the uncommitted blocks of a blob that does not exist; see the comment of the
// package.
func (s *store) removeBlocks(ctx context.Context, name string) error {
	out, err := s.container.NewBlockBlobClient(name).CommitBlockList(ctx, nil,
		&blockblob.CommitBlockListOptions{AccessConditions: condition(storage.PutOptions{IfAbsent: true})})
	if kindOf(err) == storage.ErrExists {
		return nil
	}
	if err != nil {
		return err
	}
	if unquote(out.ETag) == "" { // a deletion without a condition could remove the blob of another upload
		return httpstore.Missing("ETag")
	}
	_, err = s.container.NewBlobClient(name).Delete(ctx, &blob.DeleteOptions{AccessConditions: ifMatch(unquote(out.ETag))})
	switch {
	case changed(err) == storage.ErrChanged, kindOf(err) == storage.ErrNotFound:
		return nil // another upload replaced the empty blob
	case kindOf(err) == storage.ErrDenied:
		return nil // gc deletes the empty blob, because it has no record
	}
	return err
}
