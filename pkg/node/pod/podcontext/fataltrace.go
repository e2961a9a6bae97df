// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

const (
	// maxTraceLog limits the bytes that FatalTrace reads. The error is at the beginning of a trace,
	// and that of Go has 12 MB for 10,000 goroutines with GOTRACEBACK=system.
	maxTraceLog = 16 << 20
	// maxTraceLine limits a line in bytes. Of the rest, only the last traceLineEnd bytes are kept,
	// because a trace can follow a long progress bar.
	maxTraceLine, traceLineEnd = 64 << 10, 1 << 10
)

// FatalTrace returns the error with which the program of a container ended at a time. It returns
// nil if there is none, or if tail would not read the log. It needs constant memory, and returns an
// error soon after ctx has ended.
func (l Logs) FatalTrace(ctx context.Context, id cgroup.ID, c identity.Container, exit time.Time) (*logtrace.Trace, error) {
	log, err := l.locate(id, c)
	if log == nil {
		return nil, err
	}
	defer log.root.Close()
	var parts []io.Reader
	free := int64(maxTraceLog)
	for _, name := range []string{log.name, log.rotated} {
		if name == "" {
			break
		}
		f, size, err := openLog(log.root, name)
		if errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil {
			return nil, err
		}
		defer f.Close()
		n := min(size, free)
		free -= n
		parts = append([]io.Reader{io.NewSectionReader(f, size-n, n)}, parts...)
	}
	return findTrace(ctx, io.MultiReader(parts...), maxTraceLog-free, exit)
}

// findTrace returns the trace in a log that explains an exit. size is the number of its bytes.
func findTrace(ctx context.Context, log io.Reader, size int64, exit time.Time) (*logtrace.Trace, error) {
	var finder logtrace.Finder
	var partial [2][]byte
	unread := &io.LimitedReader{R: log, N: size}
	lines := bufio.NewReaderSize(unread, maxTraceLine)
	for ctx.Err() == nil {
		raw, _, err := lines.ReadLine() // the rest of a long line lacks the format of the CRI
		if errors.Is(err, io.EOF) {
			return finder.Trace(), nil
		}
		if err != nil {
			return nil, fmt.Errorf("read log of the container: %w", err)
		}
		head, content, stream, more, ok := splitLine(raw)
		stamp, _, _ := bytes.Cut(head, []byte(" "))
		var written time.Time
		if !ok || written.UnmarshalText(stamp) != nil || exit.Sub(written) > logtrace.Window {
			continue
		}
		partial[stream] = append(partial[stream], content...)
		if end := len(partial[stream]) - traceLineEnd; end > maxTraceLine {
			partial[stream] = slices.Delete(partial[stream], maxTraceLine, end)
		}
		switch {
		case more:
			continue
		case unread.N+int64(lines.Buffered()) > logtrace.Tail:
			finder.Skim(stream, partial[stream])
		default:
			finder.Add(stream, partial[stream], exit.Sub(written))
		}
		partial[stream] = partial[stream][:0]
	}
	return nil, context.Cause(ctx)
}
