// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

const (
	// writeInterval is the average minimum time between two writes. Google Cloud Storage allows one
	// write to an object each second.
	writeInterval = time.Second
	// burst is the number of writes without a pause. A crash has up to three records.
	burst = 3
	// writeTimeout limits the time by which a write delays the next record.
	writeTimeout = 5 * time.Second
)

// Writer is a bucket that adds the keys of new records to a journal. It writes the journal before
// a request returns. A caller that is killed meanwhile repeats the request, so no key is lost.
// After many records in a short time, it writes up to a second later. Errors of the journal are
// logged, and do not affect the records. It reports late crash records in the same way; see
// history.LateKey. It is safe for concurrent use.
type Writer struct {
	storage.Bucket
	key     string
	limiter *rate.Limiter

	writing sync.Mutex // held during Flush
	failed  bool       // the last write has failed; protected by writing

	mu        sync.Mutex
	keys      []string
	added     time.Time       // of the last key
	unwritten bool            // the journal lacks some keys
	scheduled bool            // a timer will call Flush
	late      map[string]bool // the namespaces with late records that are not reported yet
}

// NewWriter returns a Writer with a new journal. Call Flush before the program ends.
func NewWriter(b storage.Bucket) *Writer {
	return &Writer{
		Bucket: b, key: Prefix + rand.Text(), limiter: rate.NewLimiter(rate.Every(writeInterval), burst), late: map[string]bool{},
	}
}

// Put implements storage.Bucket.
func (w *Writer) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	obj, err := w.Bucket.Put(ctx, key, r, opts)
	if err == nil {
		w.add(ctx, key)
	}
	return obj, err
}

// Stat implements storage.Bucket. It also adds the key of a record that exists, because that is how
// a caller finds the result of an interrupted attempt.
func (w *Writer) Stat(ctx context.Context, key string) (storage.Object, error) {
	obj, err := w.Bucket.Stat(ctx, key)
	if err == nil {
		w.add(ctx, key)
	}
	return obj, err
}

// add adds the key if it is that of a record that the API serves.
func (w *Writer) add(ctx context.Context, key string) {
	k, ok := storage.ParseRecordKey(key)
	if !ok || k.Unidentified() {
		return
	}
	w.mu.Lock()
	if strings.HasPrefix(key, storage.CrashesPrefix) && time.Since(k.Time()) > history.LateAfter {
		w.late[k.Namespace] = true
	}
	if time.Since(w.added) > keepTime {
		w.keys = nil
	}
	w.keys = append(w.keys[max(len(w.keys)+1-maxKeys, 0):], key)
	w.added = time.Now()
	w.unwritten = true
	w.mu.Unlock()
	if w.limiter.Allow() {
		w.Flush(ctx)
	} else {
		w.schedule(ctx)
	}
}

// schedule calls Flush as soon as the limiter allows it.
func (w *Writer) schedule(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unwritten = true
	if w.scheduled || time.Since(w.added) > keepTime {
		return
	}
	w.scheduled = true
	time.AfterFunc(w.limiter.Reserve().Delay(), func() { w.Flush(ctx) })
}

// Flush writes the journal if it lacks keys, even if ctx has ended. While the store is unavailable,
// the Writer tries again.
func (w *Writer) Flush(ctx context.Context) {
	w.writing.Lock()
	defer w.writing.Unlock()
	w.mu.Lock()
	text := strings.Join(w.keys, "\n") + "\n"
	unwritten := w.unwritten
	w.unwritten = false
	w.scheduled = false
	w.mu.Unlock()
	if !unwritten {
		return
	}
	err := errors.Join(w.reportLate(ctx), w.write(ctx, w.key, text))
	if err != nil && !w.failed {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to write the journal of new records; clients that watch receive them later")
	}
	w.failed = err != nil
	if errors.Is(err, context.DeadlineExceeded) || storage.IsOutage(err) {
		w.schedule(ctx)
	}
}

// reportLate reports the late records. After an error, the next call tries again.
func (w *Writer) reportLate(ctx context.Context) error {
	w.mu.Lock()
	late := w.late
	w.late = map[string]bool{}
	w.mu.Unlock()
	for namespace := range late {
		if err := w.write(ctx, history.LateKey(namespace), "\n"); err != nil {
			w.mu.Lock()
			maps.Copy(w.late, late)
			w.mu.Unlock()
			return fmt.Errorf("report a late record, which the groups of %s may count only after the next run of gc: %w", namespace, err)
		}
		delete(late, namespace)
	}
	return nil
}

// write replaces an object, even if ctx has ended.
func (w *Writer) write(ctx context.Context, key, text string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	_, err := w.Bucket.Put(ctx, key, strings.NewReader(text), storage.PutOptions{MaxSize: int64(len(text)), ContentType: "text/plain"})
	return err
}
