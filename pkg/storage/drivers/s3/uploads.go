// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"context"
	"iter"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// Uploads implements httpstore.Client.
func (s *store) Uploads(ctx context.Context, prefix string) iter.Seq2[storage.Upload, error] {
	return func(yield func(storage.Upload, error) bool) {
		in := &s3.ListMultipartUploadsInput{Bucket: &s.opts.Bucket, Prefix: &prefix, EncodingType: types.EncodingTypeUrl}
		for {
			out, err := s.client.ListMultipartUploads(ctx, in)
			if err != nil {
				yield(storage.Upload{}, err)
				return
			}
			for _, u := range out.Uploads {
				name, err := unescaped(u.Key, out.EncodingType)
				upload := storage.Upload{Key: name, ID: aws.ToString(u.UploadId), Initiated: aws.ToTime(u.Initiated)}
				if named := name != "" && upload.ID != ""; err == nil && !named {
					err = httpstore.Missing("Key or UploadId of an upload")
				}
				if !yield(upload, err) || err != nil {
					return
				}
			}
			if !continues(out.IsTruncated, out.NextKeyMarker) {
				return
			}
			next, err := unescaped(out.NextKeyMarker, out.EncodingType)
			if err == nil && next == "" {
				err = errNoNext
			}
			if err != nil {
				yield(storage.Upload{}, err)
				return
			}
			in.KeyMarker = &next
			in.UploadIdMarker = out.NextUploadIdMarker
		}
	}
}

// AbortUpload implements httpstore.Client.
func (s *store) AbortUpload(ctx context.Context, u storage.Upload) error {
	_, err := s.client.AbortMultipartUpload(ctx,
		&s3.AbortMultipartUploadInput{Bucket: &s.opts.Bucket, Key: &u.Key, UploadId: &u.ID})
	if code(err) == noSuchUpload {
		return nil
	}
	return err
}
