// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package azblob is the storage driver for Azure Blob Storage. It is the only package that uses the
// Azure SDK.
//
// Objects are block blobs. The store verifies the CRC-64 of each request with data. The metadata of
// a blob contains the CRC-64 of all its data.
//
// Azure has no request to remove an unfinished upload. It removes the uncommitted blocks of a blob
// a week after the last one was written, or when the blob is written. To remove them earlier, the
// driver creates an empty blob and deletes it. If it is not allowed to delete, the empty blob
// stays. If the blob existed before the upload, the blocks stay, and are not listed.
//
// The credentials need these data actions of
// Microsoft.Storage/storageAccounts/blobServices/containers/blobs:
//
//   - Put: write
//   - Open, Stat, List, ListDirs, Uploads and Ping: read
//   - Delete: delete
//   - AbortUpload: write and delete. Without write, Uploads yields nothing.
//
// Presign needs an access key, or the action
// Microsoft.Storage/storageAccounts/blobServices/generateUserDelegationKey/action.
package azblob

import (
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// Options of the driver.
type Options struct {
	// Account is the name of the storage account.
	Account string
	// Container is the name of the container. Prefix and a "/" precede each key. Prefix does not
	// begin or end with "/".
	Container, Prefix string
	// Endpoint is the URL of the Blob service of the account. It is empty for the public cloud.
	Endpoint string
	// Transfer contains the options that do not depend on the protocol.
	httpstore.Transfer
}

// The limits of the size of blocks. Azure has no lower limit.
const (
	minPartSize = 1 << 20
	maxPartSize = 4000 << 20
)

// maxBlocks is the maximum number of blocks of a blob.
const maxBlocks = 50_000

// Bucket is a container of a storage account, or the part of it below a prefix. It is safe for
// concurrent use.
type Bucket struct {
	*httpstore.Bucket
	store *store
}

var _ storage.Presigner = &Bucket{}

// store implements httpstore.Client.
type store struct {
	service   *service.Client
	container *container.Client
	deleter   httpstore.Deleter
	opts      Options
}

// Open returns the bucket. It reads the credentials from the environment, and does not connect to
// the store.
func Open(opts Options) (*Bucket, error) {
	opts.SetDefaults()
	transport, err := opts.Client()
	if err != nil {
		return nil, err
	}
	client, err := newClient(opts, transport)
	if err != nil {
		return nil, err
	}
	s := &store{
		service: client, container: client.NewContainerClient(opts.Container), deleter: httpstore.NewDeleter(), opts: opts,
	}
	return &Bucket{httpstore.NewBucket(s, opts.Container, opts.Prefix, opts.Uploader(maxPartSize, maxBlocks, temporary)), s}, nil
}
