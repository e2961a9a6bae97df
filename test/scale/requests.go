// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"example.io/coredump/pkg/storage"
)

// list answers ListObjectsV2. The keys of the project need no escaping.
func (s *Server) list(w io.Writer, query url.Values) {
	prefix := query.Get("prefix")
	after := max(query.Get("start-after"), query.Get("continuation-token"))
	most, _ := strconv.Atoi(query.Get("max-keys"))
	most = min(cmp.Or(most, PageSize), PageSize)
	var page []storage.Object
	if query.Has("delimiter") {
		for obj := range s.bucket.children(prefix, after) {
			if page = append(page, obj); len(page) > most {
				break
			}
		}
	} else {
		page = s.bucket.page(prefix, after, most+1)
	}
	body := bytes.NewBuffer(make([]byte, 0, 256*len(page)))
	fmt.Fprintf(body, "<ListBucketResult><IsTruncated>%t</IsTruncated>", len(page) > most)
	if len(page) > most {
		page = page[:most]
		fmt.Fprintf(body, "<NextContinuationToken>%s</NextContinuationToken>", lastKey(page[most-1]))
	}
	for _, obj := range page {
		if isDir(obj) {
			fmt.Fprintf(body, "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>", obj.Key)
			continue
		}
		fmt.Fprintf(body, `<Contents><Key>%s</Key><LastModified>%s</LastModified><ETag>"%s"</ETag><Size>%d</Size></Contents>`,
			obj.Key, obj.LastModified.UTC().Format(time.RFC3339), obj.ETag, obj.Size)
	}
	fmt.Fprintf(body, "<KeyCount>%d</KeyCount></ListBucketResult>", len(page))
	s.count(prefix, Requests{Lists: 1, Keys: len(page)})
	_, _ = body.WriteTo(w) // the client may have left
}

// delete answers DeleteObjects. Package xml would take minutes for millions of keys.
func (s *Server) delete(w io.Writer, r *http.Request) error {
	body, err := io.ReadAll(r.Body)
	keys := strings.Split(string(body), "<Key>")[1:]
	if err != nil || len(keys) == 0 {
		return cmp.Or(err, storage.ErrInvalid)
	}
	for i := range keys {
		keys[i], _, _ = strings.Cut(keys[i], "<")
	}
	s.count(keys[0], Requests{Writes: 1})
	if _, err := s.bucket.Delete(r.Context(), keys...); err != nil {
		return err
	}
	fmt.Fprint(w, "<DeleteResult></DeleteResult>")
	return nil
}

// write answers PutObject and the requests of a multipart upload.
func (s *Server) write(w http.ResponseWriter, r *http.Request, key string) error {
	const checksum = "X-Amz-Checksum-Crc64nvme"
	s.count(key, Requests{Writes: 1})
	data, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	w.Header().Set(checksum, r.Header.Get(checksum))
	opts := storage.PutOptions{IfAbsent: r.Header.Get("If-None-Match") != ""}
	query := r.URL.Query()
	switch upload := query.Get("uploadId"); {
	case query.Has("uploads"):
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", rand.Text())
	case query.Has("partNumber"):
		number, err := strconv.Atoi(query.Get("partNumber"))
		s.addPart(upload, number, data)
		w.Header().Set("ETag", `"part"`)
		return err
	case r.Method == http.MethodDelete:
		s.takeParts(upload)
	case upload != "":
		obj, err := s.bucket.Put(r.Context(), key, s.takeParts(upload), opts)
		if err != nil {
			return err
		}
		fmt.Fprintf(w, `<CompleteMultipartUploadResult><ETag>"%s"</ETag><ChecksumCRC64NVME>%s</ChecksumCRC64NVME></CompleteMultipartUploadResult>`,
			obj.ETag, r.Header.Get(checksum))
	default:
		obj, err := s.bucket.Put(r.Context(), key, bytes.NewReader(data), opts)
		w.Header().Set("ETag", `"`+obj.ETag+`"`)
		return err
	}
	return nil
}

func (s *Server) addPart(upload string, number int, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.parts[upload] == nil {
		s.parts[upload] = map[int][]byte{}
	}
	s.parts[upload][number] = data
}

// takeParts ends an upload, and returns its data.
func (s *Server) takeParts(upload string) io.Reader {
	s.mu.Lock()
	defer s.mu.Unlock()
	var parts []io.Reader
	for i := range len(s.parts[upload]) {
		parts = append(parts, bytes.NewReader(s.parts[upload][i+1]))
	}
	delete(s.parts, upload)
	return io.MultiReader(parts...)
}
