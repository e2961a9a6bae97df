// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// Stat implements httpstore.Client.
func (s *store) Stat(ctx context.Context, name, etag string) (storage.Object, error) {
	out, err := s.client.HeadObject(ctx, &s3.HeadObjectInput{
		Bucket: &s.opts.Bucket, Key: &name, IfMatch: ifMatch(etag), ChecksumMode: types.ChecksumModeEnabled,
	})
	if status(err) == http.StatusPreconditionFailed {
		return storage.Object{}, storage.ErrChanged
	}
	if err != nil {
		return storage.Object{}, err
	}
	obj := storage.Object{
		Key: name, Size: aws.ToInt64(out.ContentLength), ETag: unquote(out.ETag), LastModified: modified(out.LastModified),
		Checksum: anyChecksum(out.ChecksumCRC64NVME, out.ChecksumCRC32C, out.ChecksumSHA256),
	}
	return obj, httpstore.CheckObject(obj, out.ContentLength != nil)
}

// Get implements httpstore.Client. If the whole object is read at once, the SDK verifies the
// checksum of the store, if there is one of all bytes.
func (s *store) Get(ctx context.Context, name, etag string, r httpstore.Range) (*httpstore.Response, error) {
	in := &s3.GetObjectInput{Bucket: &s.opts.Bucket, Key: &name, IfMatch: ifMatch(etag), Range: optional(r.Header())}
	if in.Range == nil {
		in.ChecksumMode = types.ChecksumModeEnabled
	}
	out, err := s.client.GetObject(ctx, in)
	switch status(err) {
	case http.StatusPreconditionFailed:
		return nil, storage.ErrChanged
	case http.StatusRequestedRangeNotSatisfiable:
		return nil, httpstore.ErrRange
	}
	if err != nil {
		return nil, err
	}
	return &httpstore.Response{Body: out.Body, Length: out.ContentLength, Range: aws.ToString(out.ContentRange),
		ETag: unquote(out.ETag)}, nil
}

// modified truncates to seconds, because some stores return fractions in lists only.
func modified(t *time.Time) time.Time { return aws.ToTime(t).UTC().Truncate(time.Second) }

// unquote returns an ETag without the quotes of the HTTP header.
func unquote(etag *string) string { return strings.Trim(aws.ToString(etag), `"`) }

func ifMatch(etag string) *string {
	if etag == "" {
		return nil
	}
	return aws.String(`"` + etag + `"`)
}
