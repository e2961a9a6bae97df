// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/storage/storagetest"
)

// failing returns a hook that fails for the first requests with an operation and a part of the key.
func failing(requests int32, op storagetest.Op, part string) func(storagetest.Op, string) error {
	var seen atomic.Int32
	return func(o storagetest.Op, key string) error {
		if (op == "" || o == op) && strings.Contains(key, part) && seen.Add(1) <= requests {
			return &storage.Error{Op: string(o), Key: key, Kind: storage.ErrUnavailable}
		}
		return nil
	}
}

func TestDumpIsStoredOnceAfterFailures(t *testing.T) {
	for name, tc := range map[string]struct {
		fail     func(d *fakeDump, b *storagetest.Faulty)
		attempts int32
		sentOnce bool // the core
	}{
		"the store is unavailable": {func(_ *fakeDump, b *storagetest.Faulty) { b.Before = failing(5, "", "") }, 6, false},
		"the context is refused":   {func(_ *fakeDump, b *storagetest.Faulty) { b.Before = failing(1, storagetest.OpPut, ".context") }, 2, false},
		"the response for the core is lost": {func(_ *fakeDump, b *storagetest.Faulty) {
			b.After = failing(1, storagetest.OpPut, ".core")
		}, 2, false},
		"the response for the record is lost": {func(_ *fakeDump, b *storagetest.Faulty) {
			b.After = failing(1, storagetest.OpPut, ".json")
		}, 2, false},
		"the object is incomplete": {func(_ *fakeDump, b *storagetest.Faulty) {
			store := b.Bucket
			missing := int64(1)
			b.Bucket = putBucket{store, func(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
				obj, err := store.Put(ctx, key, r, opts)
				if strings.Contains(key, ".core") {
					obj.Size -= missing
					missing = 0
				}
				return obj, err
			}}
		}, 2, false},
		"the pod cannot be identified": {func(d *fakeDump, _ *storagetest.Faulty) {
			d.identify = func(context.Context, *v1alpha1.CoreDump) error {
				if d.opens.Load() < 4 {
					return errors.New("kube-apiserver is unavailable")
				}
				return nil
			}
		}, 4, false},
		"the dump cannot be removed": {func(d *fakeDump, _ *storagetest.Faulty) { d.removeErr = errors.New("read-only file system") }, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDump("p")
			d.context = func(context.Context) ([]contextarchive.File, error) {
				return []contextarchive.File{{Name: "pod.json", Data: []byte("{}")}}, nil
			}
			r := start(t, func(_ *Options, b *storagetest.Faulty) { tc.fail(d, b) })
			r.Offer(d)
			eventually(t, "the dump is removed from the node", d.removed)
			stored := r.stored(t)
			if len(stored) != 1 || stored["p"].Status.Context == nil || r.leftovers(t) != 0 {
				t.Errorf("stored %+v", stored)
			}
			if n := d.opens.Load(); n != tc.attempts {
				t.Errorf("%d attempts, want %d", n, tc.attempts)
			}
			cores := 0
			for _, c := range r.bucket.Calls() {
				if c.Op == storagetest.OpPut && strings.Contains(c.Key, ".core") {
					cores++
				}
			}
			if tc.sentOnce && cores != 1 {
				t.Errorf("sent the core %d times", cores)
			}
		})
	}
}

func TestFailingUploadDoesNotBlockOthers(t *testing.T) {
	for what, kind := range map[string]error{"denied": storage.ErrDenied, "corrupt": storage.ErrCorrupt, "unavailable": storage.ErrUnavailable} {
		r := start(t, func(o *Options, b *storagetest.Faulty) {
			o.Workers = 1
			b.Before = func(op storagetest.Op, key string) error {
				if op == storagetest.OpPut && strings.Contains(key, "/bad/") {
					return &storage.Error{Op: "put", Key: key, Kind: kind}
				}
				return nil
			}
		})
		bad := newDump("bad")
		r.Offer(bad)
		eventually(t, "the first attempt has started", func() bool { return bad.opens.Load() > 0 })
		good := newDump("good")
		r.Offer(good)
		eventually(t, "the second dump is stored", good.removed)
		if bad.removed() || len(r.stored(t)) != 1 {
			t.Errorf("%s: removed the failing dump: %v", what, bad.removed())
		}
	}
}

func TestChangedDumpIsNotStored(t *testing.T) {
	for _, codec := range []storage.Codec{storage.CodecNone, storage.CodecGzip} {
		r := start(t, nil)
		d := &fakeDump{pod: "p", data: corefiletest.Core(5000, 1), changed: true}
		if codec == storage.CodecGzip {
			d.codec = codec
			d.data = gz(d.data)
		}
		r.Offer(d)
		eventually(t, "the dump is forgotten", r.empty)
		if d.removed() || len(r.stored(t)) != 0 || r.leftovers(t) != 0 {
			t.Errorf("codec %q: removed %v, %d records, %d leftovers", codec, d.removed(), len(r.stored(t)), r.leftovers(t))
		}
	}
}

func TestDumpThatChangesDuringCommitIsNotRemoved(t *testing.T) {
	d := newDump("p")
	r := start(t, func(_ *Options, b *storagetest.Faulty) {
		b.After = func(op storagetest.Op, key string) error {
			if op == storagetest.OpPut && strings.HasSuffix(key, ".json") {
				d.mu.Lock()
				defer d.mu.Unlock()
				d.changed = true
			}
			return nil
		}
	})
	r.Offer(d)
	eventually(t, "the dump is processed", r.empty)
	if d.removed() || len(r.stored(t)) != 1 {
		t.Errorf("removed %v, %d records", d.removed(), len(r.stored(t)))
	}
}

func TestStalledUploadIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, func(o *Options, b *storagetest.Faulty) {
			o.Codec = storage.CodecNone
			store := b.Bucket
			hung := false
			b.Bucket = putBucket{store, func(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
				if !hung { // without reading the body
					hung = true
					<-ctx.Done()
					return storage.Object{}, ctx.Err()
				}
				return store.Put(ctx, key, r, opts)
			}}
		})
		d := newDump("p")
		r.Offer(d)
		time.Sleep(stallTimeout - monitorInterval)
		if opens := d.opens.Load(); opens != 1 {
			t.Errorf("%d attempts before stallTimeout", opens)
		}
		time.Sleep(4 * monitorInterval)
		if !d.removed() || d.opens.Load() != 2 {
			t.Errorf("%d attempts, removed %v", d.opens.Load(), d.removed())
		}
	})
}

func TestMissingDumpIsForgotten(t *testing.T) {
	r := start(t, nil)
	d := &fakeDump{pod: "p", openErr: ErrGone}
	r.Offer(d)
	eventually(t, "the dump is forgotten", r.empty)
	if d.opens.Load() != 1 {
		t.Errorf("opened %d times", d.opens.Load())
	}
}
