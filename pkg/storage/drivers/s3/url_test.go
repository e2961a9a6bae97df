// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"net/url"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

func TestParseURL(t *testing.T) {
	for raw, want := range map[string]Options{
		"s3://bucket": {Bucket: "bucket"},
		"s3://my.bucket-1/a/b/?endpoint=https://s3.example.com:9000/&region=eu-1&profile=p&ca-file=/ca&sse=aws:kms&kms-key-id=arn:aws:kms:x:1:key/2" +
			"&storage-class=STANDARD_IA&part-size=16Mi&concurrency=5&checksum=sha256&timeout=1m&attempts=2": {
			Bucket: "my.bucket-1", Prefix: "a/b", Endpoint: "https://s3.example.com:9000", Region: "eu-1",
			Profile: "p", PathStyle: true,
			SSE: "aws:kms", KMSKeyID: "arn:aws:kms:x:1:key/2", StorageClass: "STANDARD_IA", Checksum: "sha256",
			Transfer: httpstore.Transfer{CAFile: "/ca", PartSize: 16 << 20, Concurrency: 5, Timeout: time.Minute, Attempts: 2},
		},
		"s3://bucket?endpoint=http://[::1]:9000&path-style=false": {Bucket: "bucket", Endpoint: "http://[::1]:9000"},
		"s3://bucket?path-style=true&sse=AES256":                  {Bucket: "bucket", PathStyle: true, SSE: "AES256"},
	} {
		u, err := url.Parse(raw)
		if err != nil {
			t.Fatal(err)
		}
		want.SetDefaults()
		if got, err := parseURL(u); err != nil || got != want {
			t.Errorf("%s:\ngot  %+v, %v\nwant %+v", raw, got, err, want)
		}
	}
}

// The description of the driver contains this amount of memory.
func TestDefaultUploadNeeds24MiB(t *testing.T) {
	if got := httpstore.DefaultPartSize * (httpstore.DefaultConcurrency + 1); got != 24<<20 {
		t.Errorf("got %d bytes", got)
	}
}

func FuzzParseURL(f *testing.F) {
	for _, s := range []string{"s3://bucket/prefix?endpoint=http://h&part-size=8Mi", "s3://u:p@b?a;b",
		"s3://b/%2e%2e/x", "s3:///"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		u, err := url.Parse(raw)
		if err != nil {
			return
		}
		opts, err := parseURL(u)
		if err != nil {
			return
		}
		if opts.Prefix != "" && (storage.CheckKey(opts.Prefix) != nil || len(opts.Prefix) > storage.MaxPrefixSize) ||
			!bucketName.MatchString(opts.Bucket) {
			t.Errorf("%q: accepted %+v", raw, opts)
		}
	})
}
