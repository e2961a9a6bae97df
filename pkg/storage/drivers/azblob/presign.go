// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"context"
	"errors"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"

	"example.io/coredump/pkg/storage/drivers/httpstore"
)

const (
	// maxDelegation is the longest time for which Azure delegates the permissions of an identity.
	maxDelegation = 7 * 24 * time.Hour
	// clockSkew is the difference between the local clock and that of the store that is tolerated.
	clockSkew = 5 * time.Minute
)

// Presign implements storage.Presigner with a shared access signature. Without an access key of the
// account, it requests a key that delegates the permissions of the identity.
func (b *Bucket) Presign(ctx context.Context, key string, ttl time.Duration) (url string, err error) {
	err = b.Do(ctx, "presign", key, func(name string) (err error) {
		read := sas.BlobPermissions{Read: true}
		expiry := time.Now().UTC().Add(ttl)
		url, err = b.store.container.NewBlobClient(name).GetSASURL(read, expiry, nil)
		if errors.Is(err, bloberror.MissingSharedKeyCredential) {
			url, err = b.store.delegate(ctx, sas.BlobSignatureValues{Permissions: read.String(), ExpiryTime: expiry,
				ContainerName: b.store.opts.Container, BlobName: name})
		}
		return err
	})
	return url, err
}

// delegate returns a URL that is signed with a delegated key.
func (s *store) delegate(ctx context.Context, values sas.BlobSignatureValues) (_ string, err error) {
	start := time.Now().UTC().Add(-clockSkew)
	if earliest := values.ExpiryTime.Add(-maxDelegation); start.Before(earliest) {
		start = earliest
	}
	delegated, err := s.service.GetUserDelegationCredential(ctx, service.KeyInfo{
		Start: new(start.Format(sas.TimeFormat)), Expiry: new(values.ExpiryTime.Format(sas.TimeFormat))}, nil)
	if err != nil {
		return "", err
	}
	defer func() { // The SDK hides the fields of the key, and panics if one is missing.
		if recover() != nil {
			err = httpstore.Missing("complete delegation key")
		}
	}()
	query, err := values.SignWithUserDelegation(delegated)
	return s.container.NewBlobClient(values.BlobName).URL() + "?" + query.Encode(), err
}
