// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package gcs is the storage driver for Google Cloud Storage. It is the only package that uses the
// client libraries of Google.
//
// The driver uses the generated client of the JSON API, google.golang.org/api/storage/v1, on which
// cloud.google.com/go/storage is based. The latter adds gRPC and telemetry, and so 11 MB to each
// program instead of 3 MB. The driver only needs retries from it, which transport provides.
//
// Large objects are resumable uploads. The store verifies their CRC32C before it creates the
// object. Cloud Storage does not list unfinished uploads, and removes them a week after their
// start.
//
// The driver creates no presigned URLs, because only a service account of Google can sign them, and
// not the identity of a pod.
//
// The credentials need these permissions, for the objects below the prefix unless noted otherwise:
//
//   - Put: storage.objects.create, and storage.objects.delete to replace an object
//   - Open and Stat: storage.objects.get
//   - List, ListDirs and Ping: storage.objects.list for the bucket
//   - Delete: storage.objects.delete
package gcs

import (
	"context"
	"errors"
	"math"
	"net/http"

	"google.golang.org/api/googleapi"
	"google.golang.org/api/option"
	client "google.golang.org/api/storage/v1"

	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// Options of the driver.
type Options struct {
	// Bucket is the name of the bucket. Prefix and a "/" precede each key. Prefix does not begin or
	// end with "/".
	Bucket, Prefix string
	// Endpoint is the URL of the store with scheme, host and port. It is empty for Google Cloud. An
	// emulator with an http URL gets no credentials.
	Endpoint string
	// Transfer contains the options that do not depend on the protocol.
	httpstore.Transfer
}

func (o *Options) setDefaults() {
	o.Concurrency = 1 // the parts of a resumable upload must arrive in order
	o.Transfer.SetDefaults()
}

// store implements httpstore.Client.
type store struct {
	http    *http.Client
	objects *client.ObjectsService
	deleter httpstore.Deleter
	opts    Options
}

// Open returns a bucket of Google Cloud Storage, or the part of it below a prefix. It does not read
// the credentials or connect to the store.
func Open(ctx context.Context, opts Options) (*httpstore.Bucket, error) {
	opts.setDefaults()
	transport, err := newTransport(opts)
	if err != nil {
		return nil, err
	}
	s := &store{http: &http.Client{Transport: transport}, deleter: httpstore.NewDeleter(), opts: opts}
	options := []option.ClientOption{option.WithHTTPClient(s.http)}
	if opts.Endpoint != "" {
		options = append(options, option.WithEndpoint(opts.Endpoint+"/storage/v1/"))
	}
	service, err := client.NewService(ctx, options...)
	if err != nil {
		return nil, err
	}
	s.objects = service.Objects
	// The library repeats the requests.
	return httpstore.NewBucket(s, opts.Bucket, opts.Prefix, opts.Uploader(maxPartSize, math.MaxInt, nil)), nil
}

// status returns the HTTP status of a response with an error, or 0 if there is no response.
func status(err error) int {
	if api, ok := errors.AsType[*googleapi.Error](err); ok {
		return api.Code
	}
	return 0
}
