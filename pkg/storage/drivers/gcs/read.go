// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"context"
	"net/http"
	"strconv"
	"time"

	client "google.golang.org/api/storage/v1"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// attributes are the fields of an object that the driver uses.
const attributes = "name,size,generation,timeCreated,crc32c"

// Stat implements httpstore.Client.
func (s *store) Stat(ctx context.Context, name, etag string) (storage.Object, error) {
	out, err := s.objects.Get(s.opts.Bucket, name).Fields(attributes).Context(ctx).Do()
	if err != nil {
		return storage.Object{}, err
	}
	obj, err := checkedObject(out)
	if err != nil {
		return storage.Object{}, err
	}
	if etag != "" && obj.ETag != etag {
		return storage.Object{}, storage.ErrChanged
	}
	return obj, nil
}

// object returns the description of an object. Its ETag is the generation, which changes with each
// write, unlike the ETag of the store, which also changes with the metadata.
func object(out *client.Object) storage.Object {
	obj := storage.Object{Key: out.Name, Size: int64(out.Size), ETag: strconv.FormatInt(out.Generation, 10)}
	obj.LastModified, _ = time.Parse(time.RFC3339, out.TimeCreated) // the metadata can change later
	if out.Crc32c != "" {
		obj.Checksum = "crc32c:" + out.Crc32c
	}
	return obj
}

// checkedObject is like object, but returns an error if a necessary field is missing. out is nil
// for the JSON value null.
func checkedObject(out *client.Object) (storage.Object, error) {
	if out == nil || out.Generation == 0 {
		return storage.Object{}, errNoGeneration
	}
	// The library returns 0 for a missing size, so only the checksum shows that there is content.
	const emptyCRC32C = "AAAAAA=="
	hasSize := out.Size > 0 || out.Crc32c == "" || out.Crc32c == emptyCRC32C
	obj := object(out)
	return obj, httpstore.CheckObject(obj, hasSize)
}

var errNoGeneration = httpstore.Missing("generation of an object")

// Get implements httpstore.Client.
func (s *store) Get(ctx context.Context, name, etag string, r httpstore.Range) (*httpstore.Response, error) {
	call := s.objects.Get(s.opts.Bucket, name).Context(ctx)
	if etag != "" {
		generation, err := strconv.ParseInt(etag, 10, 64)
		if err != nil {
			return nil, storage.ErrChanged
		}
		call.IfGenerationMatch(generation)
	}
	if r.Header() != "" {
		call.Header().Set("Range", r.Header())
	}
	resp, err := call.Download()
	switch status(err) {
	case 0:
	case http.StatusPreconditionFailed:
		return nil, storage.ErrChanged
	case http.StatusRequestedRangeNotSatisfiable:
		return nil, httpstore.ErrRange
	default: // only the response to Stat shows the reason, and whether it comes from the store
		if _, statErr := s.Stat(ctx, name, etag); statErr != nil {
			return nil, statErr
		}
	}
	if err != nil {
		return nil, err
	}
	out := &httpstore.Response{Body: resp.Body, Range: resp.Header.Get("Content-Range"),
		ETag: resp.Header.Get("X-Goog-Generation")}
	if resp.ContentLength >= 0 {
		out.Length = &resp.ContentLength
	}
	return out, nil
}
