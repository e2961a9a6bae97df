// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.io/coredump/pkg/storage"
)

const (
	// dueInterval is the interval in which WatchStore looks whether a check is due.
	dueInterval = time.Second
	// writeTimeout limits the time for one test object, with the retries of the driver.
	writeTimeout = 20 * time.Second
	// storeEventDelay is the time for which checks must fail before an Event reports that.
	storeEventDelay = 5 * time.Minute
)

// WatchStore checks until ctx ends whether the node can write to the store. Only a write shows
// that, because the policy of a node denies lists, and a read does not need the rights of a write.
// storeState decides when a check is due.
func (h *Health) WatchStore(ctx context.Context) {
	writer := &testWriter{bucket: h.Store}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if !h.store.beginCheck() {
			return
		}
		err := h.checkStore(ctx, writer)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			h.store.pass(ctx)
		} else if duration := h.store.fail(ctx, err); duration >= storeEventDelay {
			h.StoreUnavailable(ctx, fmt.Sprintf("for %v: %v", duration.Round(time.Minute), withoutAccounts(err)))
		}
	}, dueInterval)
}

// withoutAccounts returns only the kind of a denial. Its message names accounts and keys, and
// tenants of the namespace "default" can read the Events of nodes.
func withoutAccounts(err error) error {
	if _, isMissing := errors.AsType[*storage.MissingCredentialsError](err); isMissing {
		return err // there is no account
	}
	for _, kind := range []error{storage.ErrCredentials, storage.ErrDenied} {
		if errors.Is(err, kind) {
			return fmt.Errorf("%w; the log of the node handler has the reason", kind)
		}
	}
	return err
}

// checkStore writes the test object, and returns an error if dumps probably cannot be stored.
func (h *Health) checkStore(ctx context.Context, writer *testWriter) error {
	err := writer.put(ctx, storage.WriteTestKey)
	if errors.Is(err, storage.ErrServer) {
		// A store can fail for this key alone, for example if it has too many versions. An outage
		// looks the same, so the result for a new key counts only for this check.
		if unlessHarmless(writer.put(ctx, newTestKey())) == nil {
			return nil
		}
		return err
	}
	if !rejectsKey(err) {
		if err == nil {
			h.store.allowed()
		}
		return unlessHarmless(err)
	}
	if acceptsDumps := h.store.rejected(); acceptsDumps {
		return nil
	}
	// A retention policy, or credentials that can only create objects, still allow dumps.
	switch newErr := writer.put(ctx, newTestKey()); {
	case newErr == nil:
		h.store.stored(ctx)
		return nil
	case !rejectsKey(newErr):
		return unlessHarmless(newErr)
	case errors.Is(err, storage.ErrDenied):
		return fmt.Errorf("%w; a node must be allowed to write dumps, and also objects below %s", err, storage.NodePrefix)
	}
	return err
}

// newTestKey returns a key for a test object that does not exist yet.
func newTestKey() string { return storage.WriteTestKey + "-" + rand.Text() }

// rejectsKey reports whether the store has rejected a write for a reason that may not apply to
// other keys. Most stores send a denial for that, but some use another status.
func rejectsKey(err error) bool {
	return err != nil && !isAny(err, storage.ErrUnavailable, storage.ErrCredentials, storage.ErrNotFound,
		context.DeadlineExceeded, context.Canceled)
}

// unlessHarmless returns err, or nil if it does not fail a check. A store can be busy merely
// because all nodes write the same key. A full store affects readiness only through uploads.
func unlessHarmless(err error) error {
	if isAny(err, storage.ErrBusy, storage.ErrFull) {
		return nil
	}
	return err
}

func isAny(err error, kinds ...error) bool {
	for _, kind := range kinds {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// testWriter writes test objects with a timeout. It is not safe for concurrent use.
type testWriter struct {
	bucket storage.Bucket
	// running is closed when the last write has ended. It is nil before the first one.
	running chan struct{}
}

// put returns after at most writeTimeout. A write to a hanging file system ignores its context, so
// it runs in a goroutine, and no further one begins before it has ended.
func (w *testWriter) put(ctx context.Context, key string) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if !w.await(ctx) {
		return &storage.Error{Op: "put", Key: key, Err: ctx.Err()}
	}
	var err error
	done := make(chan struct{})
	w.running = done
	go func() {
		defer close(done)
		err = storage.PutTestObject(ctx, w.bucket, key)
	}()
	if !w.await(ctx) {
		return &storage.Error{Op: "put", Key: key, Err: ctx.Err()}
	}
	return err
}

// await blocks until no write runs. It returns false if ctx ends first.
func (w *testWriter) await(ctx context.Context) bool {
	if w.running == nil {
		return true
	}
	select {
	case <-w.running:
		return true
	case <-ctx.Done():
		return false
	}
}

// ObservedStore returns Store as a bucket that reports the results of uploads to h. A stored object
// counts as a passed check, and a failure causes a check.
func (h *Health) ObservedStore() storage.Bucket {
	return observedStore{h.Store, &h.store}
}

type observedStore struct {
	storage.Bucket
	state *storeState
}

// Put implements storage.Bucket.
func (s observedStore) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	obj, err := s.Bucket.Put(ctx, key, r, opts)
	switch {
	case err == nil:
		s.state.stored(ctx)
	case !errors.Is(err, storage.ErrExists):
		s.state.requestCheck()
	}
	return obj, err
}

// Stat implements storage.Bucket. An upload calls Stat before Put, so it never reaches Put during
// an outage. Stat therefore also causes a check, but not for a missing or unreadable object.
func (s observedStore) Stat(ctx context.Context, key string) (storage.Object, error) {
	obj, err := s.Bucket.Stat(ctx, key)
	if isAny(err, storage.ErrUnavailable, storage.ErrCredentials, context.DeadlineExceeded) {
		s.state.requestCheck()
	}
	return obj, err
}
