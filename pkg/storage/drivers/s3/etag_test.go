// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"example.io/coredump/pkg/storage"
)

// etagStore answers uploads, and ignores Content-MD5.
type etagStore struct {
	// part and object return the ETags. The argument of object is the MD5s of the parts.
	part, object func([]byte) string
	// suffix follows the ETag of the object.
	suffix string
	// kms is the operation that has KMS in its response.
	kms string
	// damages changes the second part.
	damages bool
}

func md5ETag(data []byte) string    { return fmt.Sprintf("%x", md5.Sum(data)) }
func upperETag(data []byte) string  { return strings.ToUpper(md5ETag(data)) }
func otherETag(data []byte) string  { return md5ETag(append([]byte("other"), data...)) }
func opaqueETag(data []byte) string { return "0x" + md5ETag(data)[:15] }

// open returns a bucket with md5 that uploads 2,500,000 bytes in three parts, and the operations
// that the store has received.
func (s etagStore) open(t *testing.T, sse string) (b *Bucket, operations func() string) {
	var mu sync.Mutex
	var received []string
	sums := map[string][]byte{}
	b = answering(t, func(w http.ResponseWriter, r *http.Request) {
		data, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		op := operation(r)
		received = append(received, op)
		if op == s.kms {
			w.Header().Set("X-Amz-Server-Side-Encryption", "aws:kms")
		}
		switch op {
		case "create":
			fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>id</UploadId></InitiateMultipartUploadResult>")
		case "put", "part":
			if got, want := r.Header.Get("Content-Md5"), *encode(md5Checksum.sum(data)); got != want {
				t.Errorf("the request %s has the Content-MD5 %q, want %q", op, got, want)
			}
			number := r.URL.Query().Get("partNumber")
			if s.damages && number == "2" {
				data[0]++
			}
			sums[number] = md5Checksum.sum(data)
			w.Header().Set("ETag", `"`+s.part(data)+`"`)
		case "complete":
			if got := r.Header.Get("X-Amz-Mp-Object-Size"); got != "2500000" {
				t.Errorf("the last request has the object size %q, want 2500000", got)
			}
			etag := s.object(bytes.Join([][]byte{sums["1"], sums["2"], sums["3"]}, nil)) + s.suffix
			fmt.Fprintf(w, `<CompleteMultipartUploadResult><ETag>"%s"</ETag></CompleteMultipartUploadResult>`, etag)
		}
	})
	b.store.opts.SSE = sse
	b.store.nextChecksum.Store(&md5Checksum)
	b.Uploader.PartSize = mib // the minimum
	return b, func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(received, " ")
	}
}

func TestETagsDecideAboutUploadInPartsWithMD5(t *testing.T) {
	data := bytes.Repeat([]byte("0123456789"), 250_000)
	for name, c := range map[string]struct {
		store etagStore
		sse   string
		want  error
	}{
		"Amazon":                     {store: etagStore{part: md5ETag, object: md5ETag, suffix: "-3"}},
		"Amazon's formula only":      {store: etagStore{part: otherETag, object: md5ETag}},
		"own formula":                {store: etagStore{part: md5ETag, object: otherETag, suffix: "-3"}},
		"own formula without suffix": {store: etagStore{part: upperETag, object: otherETag}},
		"no MD5 in any ETag":         {store: etagStore{part: opaqueETag, object: opaqueETag, suffix: "-a-1"}},
		"KMS in the URL":             {store: etagStore{part: otherETag, object: otherETag}, sse: "aws:kms:dsse"},
		"KMS in the first response":  {store: etagStore{part: otherETag, object: otherETag, kms: "create"}},
		"KMS as in MinIO of 2024":    {store: etagStore{part: otherETag, object: otherETag, suffix: "-3", kms: "part"}},
		"KMS in the last response":   {store: etagStore{part: otherETag, object: otherETag, kms: "complete"}},

		"damaged part":                   {etagStore{part: md5ETag, object: md5ETag, damages: true}, "", storage.ErrCorrupt},
		"damaged part with own formula":  {etagStore{part: md5ETag, object: otherETag, damages: true}, "", storage.ErrCorrupt},
		"damaged part with AES256":       {etagStore{part: md5ETag, object: md5ETag, damages: true}, "AES256", storage.ErrCorrupt},
		"damage only in the part's ETag": {etagStore{part: md5ETag, object: opaqueETag, damages: true}, "", storage.ErrCorrupt},
		"damage only in the last ETag":   {etagStore{part: opaqueETag, object: md5ETag, damages: true}, "", storage.ErrCorrupt},
		"lost part":                      {etagStore{part: md5ETag, object: otherETag, suffix: "-2"}, "", storage.ErrCorrupt},
		"lost part with KMS":             {etagStore{part: otherETag, object: otherETag, suffix: "-2"}, "aws:kms", storage.ErrCorrupt},
		"wrong suffix of Amazon's ETag":  {etagStore{part: md5ETag, object: md5ETag, suffix: "-4"}, "", storage.ErrCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			b, operations := c.store.open(t, c.sse)
			if _, err := b.Put(t.Context(), "key", bytes.NewReader(data), storage.PutOptions{}); !errors.Is(err, c.want) {
				t.Errorf("Put returns %v, want %v", err, c.want)
			}
			if got, want := strings.TrimSuffix(operations(), " abort"), "create part part part complete"; got != want {
				t.Errorf("Put sends the requests %q, want %q", got, want)
			}
		})
	}
}

func TestETagOfSingleRequestMustBeItsMD5WithoutKMS(t *testing.T) {
	for _, c := range []struct {
		sse, kms string
		want     error
	}{{"", "", storage.ErrCorrupt}, {"AES256", "", storage.ErrCorrupt}, {"aws:kms", "", nil}, {"", "put", nil}} {
		b, _ := etagStore{part: otherETag, kms: c.kms}.open(t, c.sse)
		if _, err := b.Put(t.Context(), "key", strings.NewReader("core"), storage.PutOptions{}); !errors.Is(err, c.want) {
			t.Errorf("with sse=%q and KMS in the response to %q, Put returns %v, want %v", c.sse, c.kms, err, c.want)
		}
	}
}
