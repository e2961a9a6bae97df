// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"context"
	"fmt"
	"iter"
	"net/url"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// List implements httpstore.Client.
func (s *store) List(ctx context.Context, prefix, start string, dirs bool) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		in := &s3.ListObjectsV2Input{
			Bucket: &s.opts.Bucket, Prefix: &prefix, StartAfter: optional(start), MaxKeys: s.opts.PageSize,
			EncodingType: types.EncodingTypeUrl, // keys can contain characters that XML does not support
		}
		if dirs {
			in.Delimiter = aws.String("/")
		}
		skip := ""
		for {
			out, err := s.client.ListObjectsV2(ctx, in)
			if err == nil && mayEndEarly(in, out) {
				in.StartAfter = nil
				skip = start
				continue
			}
			if err == nil && aws.ToBool(out.IsTruncated) && aws.ToString(out.NextContinuationToken) == "" {
				err = errNoNext
			}
			if err != nil {
				yield(storage.Object{}, err)
				return
			}
			for _, o := range out.Contents {
				obj, err := listed(o, out.EncodingType)
				if err == nil && obj.Key <= skip {
					continue
				}
				if !yield(obj, err) || err != nil {
					return
				}
			}
			for _, p := range out.CommonPrefixes {
				name, err := unescaped(p.Prefix, out.EncodingType)
				if !yield(storage.Object{Key: name}, err) || err != nil {
					return
				}
			}
			if !continues(out.IsTruncated, out.NextContinuationToken) {
				return
			}
			in.ContinuationToken = out.NextContinuationToken
		}
	}
}

// listed returns the description of an object in a list.
func listed(o types.Object, encoding types.EncodingType) (storage.Object, error) {
	name, err := unescaped(o.Key, encoding)
	if err != nil {
		return storage.Object{}, err
	}
	obj := storage.Object{Key: name, Size: aws.ToInt64(o.Size), ETag: unquote(o.ETag), LastModified: modified(o.LastModified)}
	return obj, httpstore.CheckObject(obj, o.Size != nil)
}

// continues reports whether a list has another page. Without IsTruncated, the marker of the next
// page shows that.
func continues(truncated *bool, next *string) bool {
	if truncated == nil {
		return aws.ToString(next) != ""
	}
	return *truncated
}

var errNoNext = fmt.Errorf("%w list: the store returned an incomplete list without a continuation token",
	storage.ErrCorrupt)

// unescaped removes the encoding of a name in a list.
func unescaped(name *string, encoding types.EncodingType) (string, error) {
	if encoding != types.EncodingTypeUrl {
		return aws.ToString(name), nil
	}
	s, err := url.QueryUnescape(aws.ToString(name))
	if err != nil {
		return "", fmt.Errorf("%w list: key %.80q: %w", storage.ErrCorrupt, aws.ToString(name), err)
	}
	return s, nil
}

// Time implements httpstore.Client.
func (s *store) Time(ctx context.Context, prefix string) (time.Time, error) {
	out, err := s.client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &s.opts.Bucket, Prefix: &prefix, MaxKeys: aws.Int32(1)})
	if err != nil {
		return time.Time{}, err
	}
	t, _ := awsmiddleware.GetServerTime(out.ResultMetadata)
	return t, nil
}
