// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

func TestRecordSaysWhatBecameOfItsLog(t *testing.T) {
	down := storage.ErrUnavailable
	for name, tc := range map[string]struct {
		errs []error // of the first requests
		want v1alpha1.LogState
	}{
		"working store":          {nil, v1alpha1.LogStored},
		"policy without logs":    {[]error{storage.ErrDenied}, v1alpha1.LogRefused},
		"proxy that drops logs":  {[]error{down, nil, down}, v1alpha1.LogRefused},
		"store that rejects key": {[]error{storage.ErrInvalid, nil, storage.ErrInvalid}, v1alpha1.LogRefused},
		"one failure":            {[]error{down}, v1alpha1.LogStored},
		"outage":                 {[]error{down, down}, v1alpha1.LogStored},
		"expired credentials":    {[]error{storage.ErrCredentials, storage.ErrCredentials}, v1alpha1.LogStored},
	} {
		b := &storagetest.Memory{}
		crashes := storage.NewCrashes(&storagetest.Faulty{Bucket: b, Before: func(storagetest.Op, string) (err error) {
			if len(tc.errs) > 0 {
				err = tc.errs[0]
				tc.errs = tc.errs[1:]
			}
			return err
		}})
		k, c := storagetest.Exit("shop", "1", "web-0", time.Now())
		if crashes.PutWithLog(t.Context(), k, c, []byte("log")) != nil {
			required.NoError(t, crashes.PutWithLog(t.Context(), k, c, []byte("log")))
		}
		got, err := storage.DecodeCrash(k, storagetest.Read(t, b, k.Record()), time.Now())
		required.NoError(t, err)
		if exists := b.Content()[k.Log()] == "log"; got.Status.Log != tc.want || exists != (tc.want == v1alpha1.LogStored) {
			t.Errorf("%s: the record says %q, and the log exists: %t; want %q", name, got.Status.Log, exists, tc.want)
		}
	}
}

func TestLargestLogCanBeRead(t *testing.T) {
	line := strings.Repeat("\x1b", 512)
	want := &v1alpha1.PodCrashLog{Text: strings.Repeat("\x00", v1alpha1.MaxLogBytes), Lines: []string{line, line, line}}
	data, err := storage.EncodeLog(want)
	required.NoError(t, err)
	got, err := readLog(t, data)
	if err != nil || got.Text != want.Text || !slices.Equal(got.Lines, want.Lines) {
		t.Errorf("a log of control characters has changed, or cannot be read: %v", err)
	}
}

func readLog(t *testing.T, stored []byte) (*v1alpha1.PodCrashLog, error) {
	b := &storagetest.Memory{}
	k, c := storagetest.Exit("shop", "1", "web-0", time.Now())
	storagetest.Put(t, b, k.Log(), stored)
	return storage.NewCrashes(b).Log(t.Context(), c)
}

func FuzzStoredLog(f *testing.F) {
	f.Add([]byte(`{"text":"a","lines":["a","b","c","d"]}`))
	f.Add([]byte(`{"text":secret}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		_, err := w.Write(data)
		required.NoError(t, errors.Join(err, w.Close()))
		for _, stored := range [][]byte{data, compressed.Bytes()} {
			switch log, err := readLog(t, stored); {
			case err != nil && !strings.HasSuffix(err.Error(), ".log.gz: corrupt"):
				t.Errorf("the error is %q, want one that quotes nothing", err)
			case err == nil && len(log.Lines) > 3:
				t.Errorf("the log has %d lines, want at most 3", len(log.Lines))
			}
		}
	})
}
