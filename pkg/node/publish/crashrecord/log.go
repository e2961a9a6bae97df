// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"bytes"
	"context"
	"hash/maphash"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/publish/pace"
	"example.io/coredump/pkg/storage"
)

// errorSeed is random, so that a tenant cannot choose two errors with the same hash.
var errorSeed = maphash.MakeSeed()

// errorOf identifies the error that the log of an exit reports.
func errorOf(c *publish.Crash) pace.ErrorID {
	return pace.ErrorID(maphash.String(errorSeed, c.Words.Gist()))
}

// storesLogOf reports whether the Recorder stores logs for this kind of crash.
func (r *Recorder) storesLogOf(f *file) bool {
	return r.opts.LogLines > 0 && f.Crash.Spec.Process.Exit != nil && f.Key.Namespace != storage.UnknownNamespace
}

// errorsOf returns the errors in the last logs of a series.
func (r *Recorder) errorsOf(key series) pace.Errors {
	value, _ := r.errors.Get(key)
	known, _ := value.(pace.Errors)
	return known
}

// needsOwnLog reports whether a crash gets a record at once, because the last log of its series
// would show another error.
func (r *Recorder) needsOwnLog(key series, f *file, c *publish.Crash, now time.Time) bool {
	return r.storesLogOf(f) && len(c.Log) > 0 && r.errorsOf(key).Due(errorOf(c), now)
}

// noteError remembers the error of a crash after its file has been saved, if that has its log.
func (r *Recorder) noteError(key series, f *file, c *publish.Crash, now time.Time) {
	if f.Log != nil {
		r.errors.Add(key, r.errorsOf(key).After(errorOf(c), now))
	}
}

// addLog adds the log of an exit to the record that begins with it, if the pace of its loop allows
// that. Otherwise the record says why there is no log.
func (r *Recorder) addLog(key series, f *file, c *publish.Crash, loop *pace.Loop, now time.Time) (err error) {
	switch {
	case !r.storesLogOf(f):
	case len(c.Log) == 0:
		f.Crash.Status.Log = v1alpha1.LogEmpty
	case !loop.LogDue(now) && !r.needsOwnLog(key, f, c, now):
		f.Crash.Status.Log = v1alpha1.LogSkipped
	default:
		f.Crash.Status.NewError = r.errorsOf(key).IsNew(errorOf(c))
		loop.Logged(now)
		f.Log, err = storage.EncodeLog(&v1alpha1.PodCrashLog{
			Text:                   string(lastLines(c.Log, r.opts.LogLines)),
			Lines:                  c.Words.Lines,
			MillisecondsBeforeExit: c.Words.Before.Milliseconds(),
		})
	}
	return err
}

// LogOf returns the part of the log of an exit that the Recorder may store, which can be empty.
func (r *Recorder) LogOf(c *publish.Crash) []byte {
	if !r.storesLogOf(newFile(c)) {
		return nil
	}
	return lastLines(c.Log, r.opts.LogLines)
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
	case f.Log == nil || r.opts.LogLines <= 0:
		return r.store.Put(ctx, f.Key, f.Crash)
	}
	err := r.store.PutWithLog(ctx, f.Key, f.Crash, f.Log)
	if err == nil {
		logsTotal.WithLabelValues(strings.ToLower(string(f.Crash.Status.Log))).Inc()
	}
	return err
}
