// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfod

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/atomicfile"
	"example.io/coredump/pkg/util/safetext"
)

var (
	errSlow       = errors.New("the server sent less than 100 KiB within DEBUGINFOD_TIMEOUT")
	errInvalidURL = errors.New("the URL is invalid; in a password, write characters such as / and % as %2F and %25")
)

// fileClient serves the URLs of files. Servers cannot redirect to it.
var fileClient = &http.Client{Transport: http.NewFileTransport(http.Dir("/"))}

func isFile(url string) bool { return strings.HasPrefix(url, "file://") }

// download writes the response of a server to a file. The file is complete or does not exist. After
// a timeout, download skips the server.
func (f *Finder) download(ctx context.Context, s *server, url, path string) error {
	defer f.explainWait(s)()
	request, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	p := &progress{timeout: f.Timeout}
	if f.Timeout > 0 {
		p.timer = time.AfterFunc(f.Timeout, func() { s.skip(errSlow); cancel(errSlow) })
		defer p.timer.Stop()
	}
	// A request without a response ends when another one has found that the server hangs.
	keep := context.AfterFunc(s.usable, func() { cancel(context.Cause(s.usable)) })
	defer keep()
	err := f.get(request, url, path, p, func() { keep(); s.answered.Store(true) })
	var network net.Error
	switch {
	case err == nil || ctx.Err() != nil:
	case request.Err() != nil:
		return context.Cause(request)
	case errors.As(err, &network) && network.Timeout(): // of the connection or of its TLS handshake
		s.skip(err)
	}
	return err
}

// get is download without timeouts. It calls answered when the response begins.
func (f *Finder) get(ctx context.Context, url, path string, p *progress, answered func()) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return errInvalidURL // err can quote a part of the password
	}
	client := fileClient
	headerErr := error(nil)
	if !isFile(url) {
		client = http.DefaultClient
		headerErr = f.addHeaders(request.Header)
	}
	response, err := client.Do(request)
	if err != nil {
		return errors.Unwrap(err) // a *url.Error names the last URL, which is presigned after some redirects
	}
	defer response.Body.Close()
	answered()
	if response.StatusCode != http.StatusOK {
		return errors.Join(errors.New(response.Status), headerErr) // the headers may be the reason
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	p.Reader = response.Body
	return atomicfile.WriteUnsynced(path, p, 0o400)
}

// addHeaders adds the lines of the file with headers.
func (f *Finder) addHeaders(h http.Header) error {
	if f.HeadersFile == "" {
		return nil
	}
	file, err := os.Open(f.HeadersFile)
	if err != nil {
		return fmt.Errorf("DEBUGINFOD_HEADERS_FILE: %w", err)
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		if name, value, ok := strings.Cut(lines.Text(), ":"); ok {
			h.Add(strings.TrimSpace(name), strings.TrimSpace(value))
		}
	}
	return lines.Err()
}

// progress restarts a timer whenever minProgress bytes have been read.
type progress struct {
	io.Reader
	timer   *time.Timer // nil without a timeout
	timeout time.Duration
	read    int
}

const minProgress = 100 << 10

func (p *progress) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if p.read += n; p.read >= minProgress && p.timer != nil {
		p.read = 0
		p.timer.Reset(p.timeout)
	}
	return n, err
}

// Path returns the path of a file in the cache, and downloads it if necessary. buildID is in hex,
// and kind is "debuginfo" or "executable".
func (f *Finder) Path(ctx context.Context, buildID, kind string) (string, error) {
	m, closer, err := f.fetch(ctx, buildID, kind)
	if err != nil {
		return "", err
	}
	return m.Path, closer.Close()
}

// fetch opens a file from the cache, or else from the first server that has it. kind is "debuginfo"
// or "executable".
func (f *Finder) fetch(ctx context.Context, buildID, kind string) (*stacktrace.Module, io.Closer, error) {
	path := filepath.Join(f.Cache, buildID, kind)
	// Other clients create an empty file for a build ID that no server knows.
	if m, closer, err := open(path, buildID); err == nil {
		return m, closer, nil
	}
	if len(f.Servers) == 0 {
		return nil, nil, fmt.Errorf("no debuginfod server is configured to download the %s: set DEBUGINFOD_URLS", kind)
	}
	var failed []error
	for _, address := range f.Servers {
		s := f.waits.server(address)
		url := strings.TrimSuffix(address, "/") + "/buildid/" + buildID + "/" + kind
		operation := "skip " + s.name
		err := context.Cause(s.usable)
		if err == nil {
			operation = "download " + safetext.RedactURLs(url)
			err = f.download(ctx, s, url, path)
		}
		if err == nil {
			m, closer, openErr := open(path, buildID)
			if openErr == nil {
				return m, closer, nil
			}
			err = errors.Join(openErr, os.Remove(path))
		}
		if !errors.Is(err, errNoAnswer) {
			err = fmt.Errorf("%s: %w", operation, err)
		}
		failed = append(failed, err)
	}
	return nil, nil, errors.Join(failed...)
}
