// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

const mib = 1 << 20

func TestKindsOfFailedUploads(t *testing.T) {
	f := openFaulty(t, func(o *Options) { o.Attempts = 2 })
	f.Uploader.RetryTimeout = 0
	for _, c := range []struct {
		operation string
		status    int // 0 closes the connection
		code      string
		want      error
	}{
		{"part", 0, "", storage.ErrUnavailable},
		{"part", 500, "InternalError", storage.ErrUnavailable},
		{"part", 503, "SlowDown", storage.ErrUnavailable},
		{"put", 429, "TooManyRequests", storage.ErrUnavailable},
		{"complete", 0, "", storage.ErrUnavailable},
		{"complete", 200, "InternalError", storage.ErrUnavailable},
		{"complete", 200, "", storage.ErrUnavailable}, // without a body
		{"create", 403, "AccessDenied", storage.ErrDenied},
		{"part", 403, "AccessDenied", storage.ErrDenied},
		{"part", 400, "BadDigest", storage.ErrCorrupt},
		{"put", 400, "BadDigest", storage.ErrCorrupt},
		{"put", 400, "ExpiredToken", storage.ErrDenied},
		{"put", 501, "NotImplemented", storage.ErrRefused},
		{"part", 507, "XMinioStorageFull", storage.ErrRefused},
		{"put", 400, "XMinioAdminBucketQuotaExceeded", storage.ErrRefused},
		{"put", 403, "QuotaExceeded", storage.ErrRefused}, // of Ceph
		{"put", 404, "NoSuchBucket", storage.ErrNotFound},
	} {
		t.Run(fmt.Sprint(c.operation, " ", c.status, " ", c.code), func(t *testing.T) {
			var times atomic.Int64
			f.FailOn(func(w http.ResponseWriter, r *http.Request) bool {
				if operation(r) != c.operation {
					return false
				}
				times.Add(1)
				_, _ = io.Copy(io.Discard, r.Body)
				switch {
				case c.status == 0:
					storagetest.Cut(w)
				case c.code != "":
					fail(w, c.status, c.code)
				}
				return true
			})
			size := 6 * mib
			if c.operation == "put" {
				size = 100
			}
			_, err := f.Put(t.Context(), "ns/key", storagetest.Stream(storagetest.Bytes(size)), storage.PutOptions{})
			storagetest.IsError(t, err, c.want, "ns/key")
			if n := times.Load(); n == 0 || c.operation != "part" && n > 2 {
				t.Errorf("there were %d attempts", n)
			}
			f.noUploads(t)
			if _, err := f.direct.Stat(t.Context(), "ns/key"); !errors.Is(err, storage.ErrNotFound) {
				t.Errorf("the object: got %v, want %v", err, storage.ErrNotFound)
			}
		})
	}
}

func TestUploadVerifiesReturnedChecksum(t *testing.T) {
	f := openFaulty(t, func(o *Options) { o.Checksum = "crc64nvme" })
	const header = "X-Amz-Checksum-Crc64nvme"
	for _, size := range []int{100, 6 * mib} {
		for name, c := range map[string]struct {
			change func(*http.Response)
			want   error
		}{
			"another checksum": {func(resp *http.Response) {
				if resp.Header.Get(header) != "" {
					resp.Header.Set(header, "AAAAAAAAAAA=")
				}
				rewrite(resp, "<ChecksumCRC64NVME>", "<ChecksumCRC64NVME>AAAA")
			}, storage.ErrCorrupt},
			"no checksum": {func(resp *http.Response) { resp.Header.Del(header) }, storage.ErrInvalid},
			"another checksum of the whole": {func(resp *http.Response) { // the parts' are right
				if size < mib {
					resp.Header.Set(header, "AAAAAAAAAAA=")
				}
				rewrite(resp, "<ChecksumCRC64NVME>", "<ChecksumCRC64NVME>AAAA")
			}, storage.ErrCorrupt},
		} {
			t.Run(fmt.Sprint(name, " of ", size), func(t *testing.T) {
				f.ChangeResponses(c.change)
				_, err := f.Put(t.Context(), "ns/key", storagetest.Stream(storagetest.Bytes(size)),
					storage.PutOptions{})
				storagetest.IsError(t, err, c.want, "ns/key")
				f.noUploads(t)
			})
		}
	}
}

// Ceph 18 ignores all checksums but md5.
func TestUnsupportedChecksumInURLAdvisesMD5(t *testing.T) {
	f := openFaulty(t, func(o *Options) { o.Checksum = "crc64nvme" })
	f.ChangeResponses(func(resp *http.Response) { resp.Header.Del("X-Amz-Checksum-Crc64nvme") })
	_, err := f.Put(t.Context(), "ns/key", strings.NewReader("core"), storage.PutOptions{})
	if want := "set checksum=md5 in the URL"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Put returns %v, want the advice %q", err, want)
	}
}

func TestDataChangedInStoreIsDetected(t *testing.T) {
	f := openFaulty(t, nil)
	for _, size := range []int{100, 6 * mib} {
		storagetest.Put(t, f.direct, "ns/key", storagetest.Bytes(size))
		name := filepath.Join(f.server.Dir, f.store.opts.Bucket, "ns/key")
		file, err := os.OpenFile(name, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.WriteAt([]byte("rotten"), int64(size/2)); err != nil {
			t.Fatal(err)
		}
		file.Close()
		r, err := f.Open(t.Context(), "ns/key", "", 0, -1)
		if err != nil {
			t.Fatal(err)
		}
		_, err = io.Copy(io.Discard, r)
		storagetest.IsError(t, err, storage.ErrCorrupt, "ns/key")
		r.Close()
	}
}

func TestInvalidListIsRejected(t *testing.T) {
	f := openFaulty(t, nil)
	for name, body := range map[string]string{
		"escape": `<EncodingType>url</EncodingType><Contents><Key>%zz</Key></Contents><IsTruncated>false</IsTruncated>`,
		"token":  `<Contents><Key>b</Key></Contents><IsTruncated>true</IsTruncated>`,
	} {
		f.FailOn(func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Content-Type", "application/xml")
			_, _ = io.WriteString(w,
				`<?xml version="1.0" encoding="UTF-8"?><ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">`+body+`</ListBucketResult>`)
			return true
		})
		var last error
		for _, err := range f.List(t.Context(), "", "a") {
			last = err
		}
		if !errors.Is(last, storage.ErrCorrupt) {
			t.Errorf("%s: got %v, want %v", name, last, storage.ErrCorrupt)
		}
	}
}

func TestDeleteReturnsRemainingKeys(t *testing.T) {
	f := openFaulty(t, nil)
	f.FailOn(func(w http.ResponseWriter, r *http.Request) bool {
		requested, _ := io.ReadAll(r.Body)
		denied := ""
		if bytes.Contains(requested, []byte("ns/b")) {
			denied = `<Error><Key>ns/b</Key><Code>AccessDenied</Code><Message>no</Message></Error>`
		}
		w.Header().Set("Content-Type", "application/xml")
		_, _ = io.WriteString(w,
			`<?xml version="1.0" encoding="UTF-8"?><DeleteResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">`+
				denied+`<Error><Key>ns/c</Key><Code>InternalError</Code></Error></DeleteResult>`)
		return true
	})
	failed, err := f.Delete(t.Context(), "ns/a", "ns/b", "ns/c")
	if storagetest.IsError(t, err, storage.ErrDenied, "ns/b"); strings.Join(failed, " ") != "ns/b ns/c" {
		t.Errorf("failed: %q", failed)
	}
}

func TestDeleteRepeatsTemporaryErrorsOfSingleKeys(t *testing.T) {
	f := openFaulty(t, nil)
	for _, key := range []string{"ns/a", "ns/b"} {
		storagetest.Put(t, f.direct, key, []byte("x"))
	}
	var requests atomic.Int64
	f.FailOn(func(w http.ResponseWriter, _ *http.Request) bool {
		if requests.Add(1) > 1 {
			return false
		}
		if _, err := f.direct.Delete(t.Context(), "ns/a"); err != nil {
			t.Error(err)
		}
		w.Header().Set("Content-Type", "application/xml")
		_, _ = io.WriteString(w, `<DeleteResult><Error><Key>ns/b</Key><Code>InternalError</Code></Error></DeleteResult>`)
		return true
	})
	if failed, err := f.Delete(t.Context(), "ns/a", "ns/b"); err != nil || len(failed) > 0 {
		t.Errorf("failed: %q, %v", failed, err)
	}
	for obj, err := range f.direct.List(t.Context(), "", "") {
		t.Errorf("left %+v, %v", obj, err)
	}
}
