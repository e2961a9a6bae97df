// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package modules

import (
	"context"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/debugid"
)

// sharedStore records the stored IDs of both lanes. If hang is true, debug files take forever.
type sharedStore struct {
	hang   bool
	mu     sync.Mutex
	stored []string
}

func (*sharedStore) Fresh(context.Context, storage.Module, int64, time.Time) (bool, error) {
	return false, nil
}

func (s *sharedStore) Put(ctx context.Context, m storage.Module, _ io.Reader, _ int64) error {
	if s.hang && storage.IsDebugID(m.BuildID) {
		<-ctx.Done()
		return ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stored = append(s.stored, m.BuildID)
	return nil
}

// addBuild adds the debug file and the program of a build, with sizes in MiB, and waits until the
// Uploader is idle or blocked.
func addBuild(t *testing.T, u *Uploader, id string, debugFile, program int64) []File {
	files := open(t, debugFile<<20, program<<20)
	files[0].BuildID = debugid.File(id)
	files[1].BuildID = id
	u.Add(slices.Clone(files))
	synctest.Wait()
	return files
}

func TestDebugFilesHaveTheirOwnHourlyLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &sharedStore{}
		u := New(s)
		go u.Run(t.Context())
		addBuild(t, u, "01", 2040, 1)
		addBuild(t, u, "02", 2040, 1)
		addBuild(t, u, "03", 400, 400)
		want := []string{"01", "02", "03", debugid.File("01"), debugid.File("02")}
		if got := slices.Sorted(slices.Values(s.stored)); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			t.Errorf("stored %q, want %q", got, want)
		}
	})
}

func TestDebugFilesDoNotDelayPrograms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &sharedStore{hang: true}
		u := New(s)
		go u.Run(t.Context())
		var files []File
		const crashes = 2 * maxCrashes
		for range crashes {
			files = append(files, addBuild(t, u, "01", 1, 1)...)
		}
		if len(s.stored) != crashes {
			t.Errorf("stored %d programs, want %d", len(s.stored), crashes)
		}
		synctest.Sleep(maxOpen)
		if !closed(files) {
			t.Error("the files are still open")
		}
	})
}
