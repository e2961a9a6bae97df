// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"example.io/coredump/pkg/storage"
)

// Server offers a bucket with the requests of S3 that the programs send, in path style. It checks
// neither signatures nor checksums, and lists no unfinished uploads.
type Server struct {
	bucket *Bucket
	delay  atomic.Int64

	mu       sync.Mutex
	requests map[string]Requests       // by namespace
	parts    map[string]map[int][]byte // by upload and number
}

// NewServer returns a server without a delay.
func NewServer(b *Bucket) *Server {
	return &Server{bucket: b, requests: map[string]Requests{}, parts: map[string]map[int][]byte{}}
}

// SetDelay sets the time that a request takes, unless the server needs longer.
func (s *Server) SetDelay(d time.Duration) { s.delay.Store(int64(d)) }

// Take returns the requests since its last call: all, and those for the objects of each namespace.
func (s *Server) Take() (all Requests, byNamespace map[string]Requests) {
	s.mu.Lock()
	defer s.mu.Unlock()
	byNamespace = s.requests
	s.requests = map[string]Requests{}
	for _, r := range byNamespace {
		all.add(r)
	}
	return all, byNamespace
}

// count counts a request for a key or a prefix.
func (s *Server) count(key string, r Requests) {
	for _, prefix := range []string{storage.CrashesPrefix, storage.LogsPrefix, "_gc/history/", "_node/late/"} {
		key = strings.TrimPrefix(key, prefix)
	}
	namespace, _, _ := strings.Cut(key, "/")
	s.mu.Lock()
	defer s.mu.Unlock()
	r.add(s.requests[namespace])
	s.requests[namespace] = r
}

// delayed is a response that does not begin before a time.
type delayed struct {
	http.ResponseWriter
	due time.Time
}

func (d delayed) wait() { time.Sleep(time.Until(d.due)) }

func (d delayed) Write(p []byte) (int, error) {
	d.wait()
	return d.ResponseWriter.Write(p)
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(response http.ResponseWriter, r *http.Request) {
	w := delayed{response, time.Now().Add(time.Duration(s.delay.Load()))}
	defer w.wait()
	w.Header().Set("Date", s.bucket.Now().Format(http.TimeFormat))
	_, key, _ := strings.Cut(r.URL.Path[1:], "/")
	var err error
	switch query := r.URL.Query(); {
	case query.Has("delete"):
		err = s.delete(w, r)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		err = s.write(w, r, key)
	case key != "":
		err = s.read(w, r, key)
	case query.Has("uploads"):
		s.count("", Requests{Lists: 1})
		fmt.Fprint(w, "<ListMultipartUploadsResult><IsTruncated>false</IsTruncated></ListMultipartUploadsResult>")
	default:
		s.list(w, query)
	}
	switch {
	case errors.Is(err, storage.ErrNotFound):
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
	case errors.Is(err, storage.ErrExists):
		http.Error(w, "<Error><Code>PreconditionFailed</Code></Error>", http.StatusPreconditionFailed)
	case err != nil:
		http.Error(w, "<Error><Code>InternalError</Code><Message>"+err.Error()+"</Message></Error>", http.StatusInternalServerError)
	}
}

func (s *Server) read(w http.ResponseWriter, r *http.Request, key string) error {
	s.count(key, Requests{Reads: 1})
	if l, record := s.bucket.find(key); l != nil && record.pod() >= l.Replicas {
		s.count(key, Requests{Neighbors: 1})
	}
	obj, err := s.bucket.Stat(r.Context(), key)
	if err != nil {
		return err
	}
	w.Header().Set("ETag", `"`+obj.ETag+`"`)
	w.Header().Set("Content-Type", "application/octet-stream")
	content := readerAt(func(p []byte, offset int64) (int, error) {
		part, err := s.bucket.Open(r.Context(), key, obj.ETag, offset, int64(len(p)))
		if err != nil {
			return 0, err
		}
		n, err := io.ReadFull(part, p)
		return n, cmp.Or(err, part.Close())
	})
	http.ServeContent(w, r, "", obj.LastModified, io.NewSectionReader(content, 0, obj.Size))
	return nil
}

// readerAt is an io.ReaderAt. With it, a request for a range does not copy a whole history.
type readerAt func(p []byte, offset int64) (int, error)

func (f readerAt) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }
