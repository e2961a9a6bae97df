// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
)

func TestContextIsStoredWithCore(t *testing.T) {
	var identified atomic.Bool
	r := start(t, nil)
	d := &fakeDump{pod: "p", data: corefiletest.Core(5000, 1), context: func(ctx context.Context) ([]contextarchive.File, error) {
		if _, ok := ctx.Deadline(); !ok || !identified.Load() {
			t.Errorf("deadline %v, identified %v", ok, identified.Load())
		}
		return []contextarchive.File{{Name: "log.txt", Data: []byte("the last line\n")}}, nil
	}, identify: func(context.Context, *v1alpha1.CoreDump) error { identified.Store(true); return nil }}
	r.Offer(d)
	eventually(t, "the dump is stored", d.removed)
	rec := r.stored(t)["p"]
	if c := rec.Status.Context; c == nil || len(c.Files) != 1 || c.Files[0] != (v1alpha1.ContextFile{Name: "log.txt", Size: 14}) {
		t.Fatalf("got the context %+v", c)
	}
	in, err := storage.NewDumps(r.bucket.Bucket).OpenContext(t.Context(), rec)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if files, err := contextarchive.Decode(in); err != nil || string(files[0].Data) != "the last line\n" {
		t.Errorf("got %q, %v", files, err)
	}
}

// Each context may need 20 MiB, and all workers share the memory of the node handler.
func TestOneContextIsReadAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := New(nil, Options{})
		var begun atomic.Int32
		next := make(chan struct{})
		files := func(context.Context) ([]contextarchive.File, error) {
			begun.Add(1)
			<-next
			return []contextarchive.File{{Name: "log.txt", Data: []byte("x")}}, nil
		}
		for range 3 {
			go func() {
				a := &task{pool: pool, dump: &fakeDump{}}
				if data := a.crashContext(t.Context(), &Opened{Context: files}); len(data.Data) == 0 {
					t.Error("the context is missing")
				}
			}()
		}
		for n := range int32(3) {
			synctest.Wait()
			if got := begun.Load(); got != n+1 {
				t.Errorf("started to read %d contexts, want %d", got, n+1)
			}
			next <- struct{}{}
		}
		synctest.Wait()
		pool.queue.ShutDown()
	})
}

func TestDumpIsUploadedWithoutUnavailableContext(t *testing.T) {
	noise := make([]byte, storage.MaxContextSize)
	for i := range noise {
		noise[i] = byte(rand.Uint32())
	}
	r := start(t, nil)
	dumps := []*fakeDump{
		{pod: "fails", context: func(context.Context) ([]contextarchive.File, error) { return nil, errors.New("no such container") }},
		{pod: "empty", context: func(context.Context) ([]contextarchive.File, error) { return nil, nil }},
		{pod: "invalid-name", context: func(context.Context) ([]contextarchive.File, error) {
			return []contextarchive.File{{Name: "../x"}}, nil
		}},
		{pod: "large", context: func(context.Context) ([]contextarchive.File, error) {
			return []contextarchive.File{{Name: "x", Data: noise}}, nil
		}},
		{pod: "none"},
	}
	for _, d := range dumps {
		d.data = corefiletest.Core(5000, 1)
		r.Offer(d)
	}
	eventually(t, "all dumps are processed", r.empty)
	stored := r.stored(t)
	for _, d := range dumps {
		if rec := stored[d.pod]; rec == nil || rec.Status.Context != nil || !d.removed() || d.opens.Load() != 1 {
			t.Errorf("%s: got %+v after %d attempts", d.pod, rec, d.opens.Load())
		}
	}
}
