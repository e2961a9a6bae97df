// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"time"

	client "google.golang.org/api/storage/v1"

	"example.io/coredump/pkg/storage"
)

// List implements httpstore.Client.
func (s *store) List(ctx context.Context, prefix, start string, dirs bool) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		call := s.objects.List(s.opts.Bucket).Prefix(prefix).StartOffset(start)
		if dirs {
			call.Delimiter("/").Fields("kind,nextPageToken,prefixes")
		} else {
			call.Fields("kind,nextPageToken,items(" + attributes + ")")
		}
		if s.opts.PageSize != nil {
			call.MaxResults(int64(*s.opts.PageSize))
		}
		for {
			page, err := list(ctx, call)
			if err != nil {
				yield(storage.Object{}, err)
				return
			}
			for _, item := range page.Items {
				obj, err := checkedObject(item)
				obj.Checksum = ""
				if !yield(obj, err) || err != nil {
					return
				}
			}
			for _, name := range page.Prefixes {
				if !yield(storage.Object{Key: name}, nil) {
					return
				}
			}
			if page.NextPageToken == "" {
				return
			}
			call.PageToken(page.NextPageToken)
		}
	}
}

// list requests a page of a list.
func list(ctx context.Context, call *client.ObjectsListCall) (*client.Objects, error) {
	page, err := call.Context(ctx).Do()
	if isList := page != nil && page.Kind == "storage#objects"; err == nil && !isList {
		err = fmt.Errorf("%w: the response is not a list of objects", storage.ErrUnavailable)
	}
	return page, err
}

// Time implements httpstore.Client.
func (s *store) Time(ctx context.Context, prefix string) (time.Time, error) {
	page, err := list(ctx, s.objects.List(s.opts.Bucket).Prefix(prefix).MaxResults(1).Fields("kind,items(name)"))
	if err != nil {
		return time.Time{}, err
	}
	t, _ := http.ParseTime(page.Header.Get("Date"))
	return t, nil
}

// Delete implements httpstore.Client.
func (s *store) Delete(ctx context.Context, names []string) (failed []string, first error) {
	return s.deleter.Delete(ctx, names, func(name string) error {
		err := s.objects.Delete(s.opts.Bucket, name).Context(ctx).Do()
		if status(err) == http.StatusNotFound {
			return nil
		}
		return err
	})
}

// Uploads implements httpstore.Client. Cloud Storage does not list unfinished uploads.
func (s *store) Uploads(ctx context.Context, _ string) iter.Seq2[storage.Upload, error] {
	return func(yield func(storage.Upload, error) bool) {
		if err := ctx.Err(); err != nil {
			yield(storage.Upload{}, err)
		}
	}
}

// AbortUpload implements httpstore.Client. It does nothing, because Uploads yields no uploads.
func (s *store) AbortUpload(context.Context, storage.Upload) error { return nil }
