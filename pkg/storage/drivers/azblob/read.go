// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"context"
	"math"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// Stat implements httpstore.Client.
func (s *store) Stat(ctx context.Context, name, etag string) (storage.Object, error) {
	out, err := s.container.NewBlobClient(name).GetProperties(ctx, &blob.GetPropertiesOptions{AccessConditions: ifMatch(etag)})
	if err != nil {
		return storage.Object{}, changed(err)
	}
	obj := storage.Object{Key: name, Size: deref(out.ContentLength), ETag: unquote(out.ETag),
		LastModified: deref(out.LastModified).UTC(), Checksum: checksumOf(out.Metadata)}
	return obj, httpstore.CheckObject(obj, out.ContentLength != nil)
}

// Get implements httpstore.Client.
func (s *store) Get(ctx context.Context, name, etag string, r httpstore.Range) (*httpstore.Response, error) {
	opts := &blob.DownloadStreamOptions{AccessConditions: ifMatch(etag), Range: blob.HTTPRange{Offset: r.Offset}}
	if r.End != math.MaxInt64 {
		opts.Range.Count = r.End - r.Offset
	}
	out, err := s.container.NewBlobClient(name).DownloadStream(ctx, opts)
	if bloberror.HasCode(err, bloberror.InvalidRange) {
		return nil, httpstore.ErrRange
	}
	if err != nil {
		return nil, changed(err)
	}
	return &httpstore.Response{Body: out.Body, Length: out.ContentLength, Range: deref(out.ContentRange),
		ETag: unquote(out.ETag)}, nil
}

// ifMatch returns the condition that the blob has the ETag, or nil if etag is empty.
func ifMatch(etag string) *blob.AccessConditions {
	if etag == "" {
		return nil
	}
	return &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{
		IfMatch: new(azcore.ETag(`"` + etag + `"`))}}
}

// unquote returns an ETag without the quotes, which only headers have.
func unquote(etag *azcore.ETag) string { return strings.Trim(string(deref(etag)), `"`) }

func deref[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}
