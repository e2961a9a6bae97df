// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"
	"strconv"

	"example.io/coredump/pkg/util/bytesize"
)

var errDamagedFile = errors.New("the file on the server is damaged")

// Copy downloads the object at Object.StreamURL, and replaces the content of a file with it. The
// caller verifies that it is the right file. After a failure, Copy starts again from the beginning.
// maxTotal limits the total size in bytes of all files with the same Options.Meter.
//
// Copy prefers the media type zstdType, with which the server sends the file compressed. Its
// parameters size and sha256 must describe the decompressed file.
func Copy(ctx context.Context, object *Object, zstdType string, file *os.File, maxTotal int64, o Options) error {
	s := newSource(object, o.withDefaults())
	for i := 1; ; i++ {
		err := s.copyStream(ctx, zstdType, file, maxTotal)
		if err == nil {
			return nil
		}
		if err := s.waitToRestart(ctx, err, i); err != nil {
			return err
		}
	}
}

// copyStream is one attempt of Copy.
func (s *source) copyStream(ctx context.Context, zstdType string, file *os.File, maxTotal int64) error {
	resp, err := s.object.openStream(ctx, zstdType+", */*")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	d, err := describe(resp, zstdType)
	if err != nil {
		return err
	}
	// After a failure, the next attempt adds the sizes again.
	body := &io.LimitedReader{R: s.metered(resp.Body), N: d.ObjectSize}
	out := limit(io.NewOffsetWriter(file, 0), d.Size)
	defer func() { s.meter.total.Add(-body.N); s.meter.reserved.Add(-out.left) }()
	s.meter.total.Add(d.ObjectSize)
	if s.meter.reserved.Add(d.Size) > maxTotal {
		return &permanentError{fmt.Errorf("the downloaded files would have more than %s", bytesize.Phrase(maxTotal))}
	}
	if err := file.Truncate(0); err != nil {
		return localError(err)
	}
	w := newCoreWriter(out, &Meter{})
	err = w.decompress(body, d.Compressed, 1)
	s.meter.written.Add(w.size)
	if errors.Is(err, ErrMismatch) || err == nil && d.Compressed && hex.EncodeToString(w.hash.Sum(nil)) != d.SHA256 {
		return &permanentError{errDamagedFile}
	}
	return localError(err)
}

// describe returns the sizes of the file in a response, and its SHA-256 if it is compressed.
func describe(resp *http.Response, zstdType string) (Dump, error) {
	d := Dump{Size: resp.ContentLength, ObjectSize: resp.ContentLength}
	mediaType, parameters, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	var err error
	if d.Compressed = mediaType == zstdType; d.Compressed {
		d.SHA256 = parameters["sha256"]
		d.Size, err = strconv.ParseInt(parameters["size"], 10, 48) // sums cannot overflow
	}
	if err != nil || d.validate() != nil {
		return d, &permanentError{errors.New("server did not send the size of the file")}
	}
	return d, nil
}
