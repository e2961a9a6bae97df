// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"context"
	"iter"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
	"example.io/coredump/pkg/util/safetext"
)

// List implements httpstore.Client. It lists directories from the beginning, because Azure does not
// define where a list of them starts.
func (s *store) List(ctx context.Context, prefix, start string, dirs bool) iter.Seq2[storage.Object, error] {
	switch {
	case !safetext.IsPrintable(prefix): // no valid key has this prefix, and Azure does not accept it
		return func(func(storage.Object, error) bool) {}
	case dirs:
		return s.dirs(ctx, prefix)
	case start != "":
		return s.blobs(ctx, container.ListBlobsFlatOptions{Prefix: &prefix, StartFrom: &start})
	}
	return s.blobs(ctx, container.ListBlobsFlatOptions{Prefix: &prefix})
}

// blobs lists each blob once. A page can begin with the last blob of the previous one, if that was
// deleted and written again in between.
func (s *store) blobs(ctx context.Context, list container.ListBlobsFlatOptions) iter.Seq2[storage.Object, error] {
	list.MaxResults = s.opts.PageSize
	return func(yield func(storage.Object, error) bool) {
		var last string
		for page, err := range pages(ctx, s.container.NewListBlobsFlatPager(&list)) {
			if err == nil && page.Segment == nil {
				err = httpstore.Missing("list of blobs")
			}
			if err != nil {
				yield(storage.Object{}, err)
				return
			}
			for i, item := range page.Segment.BlobItems {
				p := deref(item.Properties)
				obj := storage.Object{Key: deref(item.Name), Size: deref(p.ContentLength), ETag: unquote(p.ETag),
					LastModified: deref(p.LastModified).UTC()}
				if i == 0 && last != "" && obj.Key == last {
					continue
				}
				last = obj.Key
				if !list.Include.UncommittedBlobs || obj.Key == "" { // an uncommitted blob can lack its properties
					err = httpstore.CheckObject(obj, p.ContentLength != nil)
				}
				if !yield(obj, err) || err != nil {
					return
				}
			}
		}
	}
}

func (s *store) dirs(ctx context.Context, prefix string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		pager := s.container.NewListBlobsHierarchyPager("/", &container.ListBlobsHierarchyOptions{Prefix: &prefix, MaxResults: s.opts.PageSize})
		for page, err := range pages(ctx, pager) {
			if err == nil && page.Segment == nil {
				err = httpstore.Missing("list of blobs")
			}
			if err != nil {
				yield(storage.Object{}, err)
				return
			}
			for _, item := range page.Segment.BlobPrefixes {
				if !yield(storage.Object{Key: deref(item.Name)}, nil) {
					return
				}
			}
		}
	}
}

// pages yields the pages of a list. It ends at the first error.
func pages[T any](ctx context.Context, pager *runtime.Pager[T]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for pager.More() {
			page, err := pager.NextPage(ctx)
			if !yield(page, err) || err != nil {
				return
			}
		}
	}
}

// Time implements httpstore.Client.
func (s *store) Time(ctx context.Context, prefix string) (time.Time, error) {
	page, err := s.container.NewListBlobsFlatPager(
		&container.ListBlobsFlatOptions{Prefix: &prefix, MaxResults: new(int32(1))}).NextPage(ctx)
	return deref(page.Date), err
}

// Delete implements httpstore.Client.
func (s *store) Delete(ctx context.Context, names []string) (failed []string, first error) {
	return s.deleter.Delete(ctx, names, func(name string) error {
		_, err := s.container.NewBlobClient(name).Delete(ctx, nil)
		if bloberror.HasCode(err, bloberror.BlobNotFound) {
			return nil
		}
		return err
	})
}
