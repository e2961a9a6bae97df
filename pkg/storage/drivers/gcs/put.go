// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"hash"
	"hash/crc32"
	"io"

	"google.golang.org/api/googleapi"
	client "google.golang.org/api/storage/v1"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// Put implements httpstore.Client.
func (s *store) Put(ctx context.Context, name string, data []byte, opts storage.PutOptions) (storage.Object, error) {
	return s.insert(ctx, name, bytes.NewReader(data), len(data)+1, opts)
}

// PutParts implements httpstore.Client with a resumable upload.
func (s *store) PutParts(ctx context.Context, name string, data *httpstore.Upload, opts storage.PutOptions) (storage.Object, error) {
	content, stop := readAhead(ctx, data)
	defer stop()
	return s.insert(ctx, name, content, int(s.opts.PartSize), opts)
}

// insert stores the data with one request if it is shorter than partSize, and as a resumable upload
// otherwise. The library keeps a part in memory, to repeat a request.
func (s *store) insert(ctx context.Context, name string, data io.Reader, partSize int, opts storage.PutOptions) (storage.Object, error) {
	sent := &measure{Hash32: crc32.New(crc32.MakeTable(crc32.Castagnoli))}
	upload := &session{}
	insert := s.objects.Insert(s.opts.Bucket, &client.Object{Name: name}).Fields(attributes).
		Context(context.WithValue(ctx, sessionKey{}, upload)).
		WithRetry(nil, func(error) bool { return false }). // transport repeats the requests
		Media(io.TeeReader(data, sent), googleapi.ChunkSize(partSize), googleapi.EnableAutoChecksum(),
			googleapi.ContentType(cmp.Or(opts.ContentType, "application/octet-stream")))
	if opts.IfAbsent {
		insert.IfGenerationMatch(0)
	}
	out, err := insert.Do()
	if err != nil {
		s.cancel(ctx, upload)
		return storage.Object{}, err
	}
	if out == nil || out.Generation == 0 { // remove needs it to spare the object of another upload
		return storage.Object{}, errNoGeneration
	}
	if err := sent.confirm(out); err != nil {
		s.remove(ctx, name, out.Generation)
		return storage.Object{}, err
	}
	return object(out), nil
}

// readAhead returns a reader of the data. It reads the next part while the library sends the
// current one. Call stop at the end; the source of the data is not read after it has returned.
func readAhead(ctx context.Context, data *httpstore.Upload) (content io.Reader, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	pr, pw := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = pw.CloseWithError(data.Send(ctx, func(part []byte) func(context.Context) error {
			return func(context.Context) error { _, err := pw.Write(part); return err }
		}))
	}()
	return pr, func() { cancel(); _ = pr.Close(); <-done }
}

// remove removes a corrupt object, even if ctx has ended. It ignores errors, because Cloud Storage
// does not create such an object, and emulators do not need more.
func (s *store) remove(ctx context.Context, name string, generation int64) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.opts.Timeout)
	defer cancel()
	_ = s.objects.Delete(s.opts.Bucket, name).Generation(generation).Context(ctx).Do()
}

// measure computes the size and the checksum of data.
type measure struct {
	hash.Hash32
	size uint64
}

func (m *measure) Write(p []byte) (int, error) {
	m.size += uint64(len(p))
	return m.Hash32.Write(p)
}

// confirm compares the size and the checksum with those that the store returned.
func (m *measure) confirm(out *client.Object) error {
	if sum := base64.StdEncoding.EncodeToString(m.Sum(nil)); out.Size != m.size || out.Crc32c != sum {
		return fmt.Errorf("%w: the store has %d bytes with the CRC32C %.80s, but %d with %s were sent", storage.ErrCorrupt,
			out.Size, out.Crc32c, m.size, sum)
	}
	return nil
}
