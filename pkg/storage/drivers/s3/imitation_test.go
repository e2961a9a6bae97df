// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

const crcHeader = "X-Amz-Checksum-Crc64nvme"

// quirks are the differences between a store and Amazon S3.
type quirks struct {
	ignoresCRC, refusesCRC               bool
	ignoresConditions, refusesConditions bool
	// misspellsCRC and sendsCRCHeader concern the response that completes an upload in parts.
	misspellsCRC, sendsCRCHeader bool
}

// These are the answers of the real stores, except for laterSwift, which follows its source.
var (
	ceph18     = quirks{ignoresCRC: true}
	swift      = quirks{ignoresCRC: true, refusesConditions: true}
	laterSwift = quirks{refusesCRC: true}
	garage     = quirks{ignoresConditions: true, misspellsCRC: true, sendsCRCHeader: true}
)

// imitation is a store that answers the requests of Bucket.Put, for one upload in parts at a time.
type imitation struct {
	quirks
	t       *testing.T
	objects storagetest.Memory

	mu    sync.Mutex
	parts map[string][]byte // by number
}

func imitate(t *testing.T, q quirks) (*imitation, *Bucket) {
	t.Helper()
	s := &imitation{quirks: q, t: t, parts: map[string][]byte{}}
	return s, answering(t, s.ServeHTTP)
}

func (s *imitation) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	data, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	key := strings.TrimPrefix(r.URL.Path, "/bucket/")
	obj, missing := s.objects.Stat(r.Context(), key)
	conditional := r.Header.Get("If-None-Match") != "" && !s.ignoresConditions
	crc := r.Header.Get(crcHeader)
	if crc != "" && !s.ignoresCRC {
		w.Header().Set(crcHeader, crc)
	}
	w.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum(data)))
	switch op := operation(r); {
	case conditional && s.refusesConditions:
		fail(w, http.StatusNotImplemented, "NotImplemented")
	case crc != "" && s.refusesCRC:
		http.Error(w, "<Error><Code>NotImplemented</Code><Message>The x-amz-checksum-crc64nvme algorithm is not supported."+
			"</Message></Error>", http.StatusNotImplemented)
	case conditional && missing == nil:
		fail(w, http.StatusPreconditionFailed, "PreconditionFailed")
	case op == http.MethodHead && missing != nil:
		w.WriteHeader(http.StatusNotFound)
	case op == http.MethodHead:
		http.ServeContent(w, r, "", obj.LastModified, strings.NewReader(s.objects.Content()[key]))
	case op == "put":
		s.put(key, data)
	case op == "create":
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>id</UploadId></InitiateMultipartUploadResult>")
	case op == "part":
		s.parts[r.URL.Query().Get("partNumber")] = data
	case op == "complete":
		s.complete(w, key, crc)
	case op == "abort":
		clear(s.parts)
	}
}

func (s *imitation) complete(w http.ResponseWriter, key, crc string) {
	var data, sums []byte
	for i := range len(s.parts) {
		part := s.parts[fmt.Sprint(i+1)]
		data = append(data, part...)
		sums = append(sums, md5Checksum.sum(part)...)
	}
	s.put(key, data)
	if !s.sendsCRCHeader {
		w.Header().Del(crcHeader)
	}
	element := "ChecksumCRC64NVME"
	if s.misspellsCRC {
		element = "ChecksumCR64NVME"
	}
	fmt.Fprintf(w, `<CompleteMultipartUploadResult><ETag>"%x-%d"</ETag><%s>%s</%[3]s></CompleteMultipartUploadResult>`,
		md5.Sum(sums), len(s.parts), element, crc)
	clear(s.parts)
}

func (s *imitation) put(key string, data []byte) {
	if _, err := s.objects.Put(s.t.Context(), key, bytes.NewReader(data), storage.PutOptions{}); err != nil {
		s.t.Error(err)
	}
}
