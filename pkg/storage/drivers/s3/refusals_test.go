// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// refusal is the response of a store to all requests that have a header.
type refusal struct {
	header        string
	status        int
	code, message string
}

// open returns a bucket of a store that otherwise answers like Amazon S3. puts returns the checksum
// of each PUT so far, followed by "*" if it had a condition.
func (f refusal) open(t *testing.T) (s *imitation, b *Bucket, puts func() []string) {
	s, _ = imitate(t, quirks{})
	var mu sync.Mutex
	var seen []string
	b = answering(t, func(w http.ResponseWriter, r *http.Request) {
		if operation(r) == "put" {
			checksum := "md5"
			if r.Header.Get(crcHeader) != "" {
				checksum = "crc"
			}
			mu.Lock()
			seen = append(seen, checksum+r.Header.Get("If-None-Match"))
			mu.Unlock()
		}
		if r.Header.Get(f.header) == "" {
			s.ServeHTTP(w, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		http.Error(w, fmt.Sprintf("<Error><Code>%s</Code><Message>%s</Message></Error>", f.code, f.message), f.status)
	})
	return s, b, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(seen)
	}
}

func TestOnlyTheRefusedHeaderIsOmitted(t *testing.T) {
	const (
		condition   = "If-None-Match"
		unspecified = "A header is not implemented."
		noCRC       = "The header x-amz-checksum-crc64nvme is not supported."
	)
	for name, c := range map[string]struct {
		refusal
		inURL, puts string
		want        error
	}{
		"condition with 501":    {refusal{condition, 501, "Other", unspecified}, "", "crc* crc", nil},
		"condition in OSS":      {refusal{condition, 400, "NotImplemented", unspecified}, "", "crc* crc", nil},
		"condition with 403":    {refusal{condition, 403, "NotImplemented", unspecified}, "", "crc* crc", nil},
		"checksum with 501":     {refusal{crcHeader, 501, "Other", crcHeader}, "", "crc* md5*", nil},
		"checksum with 405":     {refusal{crcHeader, 405, "NotImplemented", crcHeader}, "", "crc* md5*", nil},
		"checksum with 400":     {refusal{crcHeader, 400, "InvalidArgument", noCRC}, "", "crc* md5*", nil},
		"header of the SDK":     {refusal{crcHeader, 400, "InvalidArgument", "Unsupported header 'x-amz-sdk-checksum-algorithm'"}, "", "crc* md5*", nil},
		"checksum of the URL":   {refusal{crcHeader, 400, "InvalidArgument", noCRC}, "crc64nvme", "crc*", storage.ErrRefused},
		"the same with 501":     {refusal{crcHeader, 501, "NotImplemented", noCRC}, "crc64nvme", "crc*", storage.ErrRefused},
		"another feature":       {refusal{crcHeader, 400, "NotImplemented", unspecified}, "", "crc* crc", storage.ErrRefused},
		"mismatch":              {refusal{crcHeader, 400, "BadDigest", noCRC}, "", "crc*", storage.ErrCorrupt},
		"mismatch with 501":     {refusal{crcHeader, 501, "BadDigest", noCRC}, "", "crc*", storage.ErrCorrupt},
		"denial":                {refusal{crcHeader, 403, "AccessDenied", noCRC}, "", "crc*", storage.ErrDenied},
		"invalid value":         {refusal{crcHeader, 400, "InvalidRequest", "Value for " + crcHeader + " header is invalid."}, "", "crc*", errAny},
		"unsupported algorithm": {refusal{crcHeader, 400, "InvalidArgument", "The encryption is not supported."}, "", "crc*", errAny},
	} {
		t.Run(name, func(t *testing.T) {
			s, b, puts := c.open(t)
			b.store.opts.Checksum = c.inURL
			_, err := b.Put(t.Context(), "key", strings.NewReader("record"), ifAbsent)
			failsAsWanted := c.want == errAny && err != nil
			if !failsAsWanted && !errors.Is(err, c.want) {
				t.Errorf("Put returns %v, want %v", err, c.want)
			}
			if got := strings.Join(puts(), " "); got != c.puts {
				t.Errorf("Put sends %q, want %q, where * is the condition", got, c.puts)
			}
			if got := s.objects.Content()["key"]; err == nil && got != "record" {
				t.Errorf("Put stores %q, want the record", got)
			}
		})
	}
}

var errAny = errors.New("an error")

func TestUploadInPartsUsesMD5AfterChecksumIsCalledUnsupported(t *testing.T) {
	const header = "X-Amz-Checksum-Algorithm"
	s, b, _ := refusal{header, 400, "InvalidArgument", "The header " + header + " is not supported."}.open(t)
	data := storagetest.Bytes(6 * mib)
	_, err := b.Put(t.Context(), "key", bytes.NewReader(data), storage.PutOptions{})
	if !errors.Is(err, storage.ErrUnavailable) || errors.Is(err, storage.ErrRefused) {
		t.Errorf("the first Put returns %v, want a temporary error", err)
	}
	wantStored(t, s, b, data, "md5")
}
