// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"bytes"
	"context"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/publish/pace"
	"example.io/coredump/pkg/storage"
)

// addLog adds the log of an exit to the record that begins with it, if the pace of its loop allows
// that. Otherwise the record says why there is no log.
func (r *Recorder) addLog(f *file, c *publish.Crash, loop *pace.Loop, now time.Time) (err error) {
	switch {
	case r.LogLines <= 0 || c.Exit == nil || f.Key.Namespace == storage.UnknownNamespace:
	case len(c.Log) == 0:
		f.Crash.Status.Log = v1alpha1.LogEmpty
	case !loop.LogDue(now):
		f.Crash.Status.Log = v1alpha1.LogSkipped
	default:
		loop.Logged(now)
		f.Log, err = storage.EncodeLog(&v1alpha1.PodCrashLog{
			Text:                   string(lastLines(c.Log, r.LogLines)),
			Lines:                  c.Words.Lines,
			MillisecondsBeforeExit: c.Words.Before.Milliseconds(),
		})
	}
	return err
}

// lastLines returns at most n lines from the end of a log.
func lastLines(log []byte, n int) []byte {
	for range bytes.Count(log, []byte("\n")) - n {
		_, log, _ = bytes.Cut(log, []byte("\n"))
	}
	return log
}

// put stores the content of a file. It omits a log if logs have been turned off since the crash.
func (r *Recorder) put(ctx context.Context, name string, f *file) error {
	switch {
	case strings.HasSuffix(name, coreSuffix):
		return r.store.PutCore(ctx, f.Key, f.Crash)
	case f.Log == nil || r.LogLines <= 0:
		return r.store.Put(ctx, f.Key, f.Crash)
	}
	err := r.store.PutWithLog(ctx, f.Key, f.Crash, f.Log)
	if err == nil {
		logsTotal.WithLabelValues(strings.ToLower(string(f.Crash.Status.Log))).Inc()
	}
	return err
}
