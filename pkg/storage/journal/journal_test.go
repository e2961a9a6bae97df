// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// fixture is a bucket with an Index of all records, which does not list them again during a test.
type fixture struct {
	t     testing.TB
	store *storagetest.Memory
	index Records
}

func newFixture(t testing.TB) *fixture {
	f := &fixture{t: t, store: &storagetest.Memory{}}
	f.index = Records{NewIndex(f.store, time.Hour, nil), true}
	f.keys()
	return f
}

// keys returns the keys in the Index after a check.
func (f *fixture) keys() (keys []string) {
	f.t.Helper()
	view, _, err := f.index.View(f.t.Context(), "", Checked)
	required.NoError(f.t, err)
	for obj := range view.List(f.t.Context(), "", "") {
		keys = append(keys, obj.Key)
	}
	return keys
}

func (f *fixture) expect(when string, want ...string) {
	f.t.Helper()
	if got := f.keys(); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		f.t.Errorf("%s: the index contains %q, want %q", when, got, want)
	}
}

func (f *fixture) put(b storage.Bucket, key, content string) {
	f.t.Helper()
	_, err := b.Put(f.t.Context(), key, strings.NewReader(content), storage.PutOptions{})
	required.NoError(f.t, err)
}

// crashKey returns the key of a crash on a node with a clock that is wrong by some years.
func crashKey(years int) storage.CrashKey {
	return storage.CrashKey{Namespace: "shop", Owner: "1", ID: storage.NewID(time.Now().AddDate(years, 0, 0)), PodHash: storage.HashPod("web-0")}
}

// failingJournal returns a bucket that refuses journals with err until repair is called.
func (f *fixture) failingJournal(err error) (_ storage.Bucket, repair func()) {
	var repaired atomic.Bool
	return &storagetest.Faulty{Bucket: f.store, Before: func(_ storagetest.Op, key string) error {
		if strings.HasPrefix(key, Prefix) && !repaired.Load() {
			return err
		}
		return nil
	}}, func() { repaired.Store(true) }
}

func TestRecordsOfAllWritersArriveWhateverTheirClocks(t *testing.T) {
	f := newFixture(t)
	var want []string
	writers := []*Writer{NewWriter(f.store), NewWriter(f.store)}
	for i, years := range []int{5, 0, -5, 1} {
		want = append(want, crashKey(years).Record())
		f.put(writers[i%2], want[i], "{}")
		if i%2 == 1 {
			f.expect(fmt.Sprint("after ", i+1, " records"), want...)
		}
	}
}

// A node keeps a record on its disk until the store has returned, and repeats it after a restart.
func TestRecordOfAKilledWriterArrivesAfterItsRestart(t *testing.T) {
	f := newFixture(t)
	crash := crashKey(0)
	dump := storage.Key{Namespace: "shop", Pod: "web-0", Container: "app", ID: crash.ID}
	write := func(b storage.Bucket) {
		required.NoError(t, storage.NewCrashes(b).Put(t.Context(), crash, &v1alpha1.PodCrash{
			Spec:   v1alpha1.CoreDumpSpec{PodName: "web-0", ContainerName: "app", NamespaceUID: "1"},
			Status: v1alpha1.PodCrashStatus{Core: v1alpha1.CoreStatus{State: v1alpha1.CorePending}},
		}))
		err := storage.NewDumps(b).Commit(t.Context(), dump, storage.Body{Reader: strings.NewReader("core"), Codec: storage.CodecZstd},
			func(storage.Object) (*v1alpha1.CoreDump, error) { return storagetest.Record(dump, 0), nil })
		if !errors.Is(err, storage.ErrExists) {
			required.NoError(t, err)
		}
	}
	write(f.store)
	f.expect("without a journal")
	write(NewWriter(f.store))
	f.expect("after the restart", crash.Record(), dump.Record())
}

func TestFailureOfTheJournalOnlyDelaysRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		store, repair := f.failingJournal(storage.ErrUnavailable)
		w := NewWriter(store)
		first := crashKey(0).Record()
		f.put(w, first, "{}")
		synctest.Wait()
		f.expect("while the store is unavailable")
		repair()
		synctest.Sleep(writeInterval)
		f.expect("after the outage", first)

		store, repair = f.failingJournal(storage.ErrDenied)
		w = NewWriter(store)
		second := crashKey(1).Record()
		f.put(w, second, "{}")
		repair()
		third := crashKey(2).Record()
		f.put(w, third, "{}")
		f.expect("after the next record", first, second, third)
	})
}

func TestJournalContainsOnlyTheLastServedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := NewWriter(f.store)
		var keys []string
		for i := range maxKeys + 1 {
			keys = append(keys, crashKey(i).Record())
			f.put(w, keys[i], "{}")
		}
		f.put(w, storage.CrashKey{Namespace: storage.UnknownNamespace, Owner: "node", ID: crashKey(0).ID}.Record(), "{}")
		f.put(w, "shop/web-0/app/"+crashKey(0).ID+".core", "core")
		w.Flush(t.Context())
		if got := strings.Fields(f.store.Content()[w.key]); !slices.Equal(got, keys[1:]) {
			t.Errorf("the journal contains %q, want the last %d records", got, maxKeys)
		}
		time.Sleep(2 * keepTime)
		f.put(w, keys[0], "{}")
		if got := f.store.Content()[w.key]; got != keys[0]+"\n" {
			t.Errorf("after a pause, the journal contains %q, want only the new record", got)
		}
	})
}

func TestClearRemovesOnlyJournals(t *testing.T) {
	f := newFixture(t)
	record := crashKey(0).Record()
	f.put(NewWriter(f.store), record, "{}")
	f.put(f.store, Prefix+"notes.txt", "of an administrator")
	required.NoError(t, Clear(t.Context(), f.store))
	if got := f.store.Content(); len(got) != 2 || got[record] == "" || got[Prefix+"notes.txt"] == "" {
		t.Errorf("the bucket contains %q, want the record and the notes", got)
	}
}

func FuzzJournalAddsOnlyExistingRecords(f *testing.F) {
	const record = "shop/web-0/app/20260701t120000z-0123456789.json"
	const unidentified = "_unknown/node/unknown/20260701t120000z-0123456789.json"
	for _, seed := range []string{"", record, unidentified + "\n../x\n" + strings.Replace(record, "web-0", "web-1", 1), strings.Repeat("x\n", 2*maxKeys)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, content string) {
		f := newFixture(t)
		f.put(f.store, record, "{}")
		f.put(f.store, unidentified, "{}")
		f.put(f.store, NewWriter(f.store).key, content)
		if got := f.keys(); len(got) > 0 && !slices.Equal(got, []string{record}) || content == record && len(got) == 0 {
			t.Errorf("the index contains %q, want only the identified record, if the journal names it", got)
		}
	})
}

func TestOnlyLateRecordsAreReportedEvenAfterAnError(t *testing.T) {
	f := newFixture(t)
	var refuse atomic.Bool
	w := NewWriter(&storagetest.Faulty{Bucket: f.store, Before: func(_ storagetest.Op, key string) error {
		if key == history.LateKey("shop") && refuse.Load() {
			return storage.ErrRefused
		}
		return nil
	}})
	for _, step := range []struct {
		name             string
		years            int
		refuse, reported bool
	}{{"a current record", 0, false, false}, {"a refused report", -1, true, false}, {"the next record", 0, false, true}} {
		refuse.Store(step.refuse)
		f.put(w, crashKey(step.years).Record(), "{}")
		if _, got := f.store.Content()[history.LateKey("shop")]; got != step.reported {
			t.Errorf("after %s, a late record is reported: %v, want %v", step.name, got, step.reported)
		}
	}
}

func TestSlowReportOfLateRecordDoesNotPreventTheJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var answered atomic.Bool
		w := NewWriter(&storagetest.Faulty{Bucket: f.store, Before: func(_ storagetest.Op, key string) error {
			if key == history.LateKey("shop") && !answered.Swap(true) {
				time.Sleep(2 * writeTimeout)
			}
			return nil
		}})
		key := crashKey(-1).Record()
		f.put(w, key, "{}")
		if got := f.store.Content()[w.key]; got != key+"\n" {
			t.Errorf("the journal contains %q, want %s", got, key)
		}
		time.Sleep(time.Minute) // for the next attempt
	})
}
