// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktest

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const recordingSuffix = ".json.gz"

// Recordings returns the recordings in testdata by their paths without the suffix. A recording
// contains what a package reads from a process. Its tests can therefore use versions of a language
// that are not installed.
func Recordings[R any](t testing.TB) map[string]*R {
	t.Helper()
	return RecordingsIn[R](t, "testdata")
}

// RecordingsIn is like Recordings for another directory.
func RecordingsIn[R any](t testing.TB, dir string) map[string]*R {
	t.Helper()
	names, _ := filepath.Glob(dir + "/*" + recordingSuffix)
	if len(names) == 0 {
		t.Fatalf("%s contains no recordings", dir)
	}
	all := map[string]*R{}
	for _, name := range names {
		recording, err := load[R](name)
		if err != nil {
			t.Fatalf("load %s: %v", name, err)
		}
		all[strings.TrimSuffix(name, recordingSuffix)] = recording
	}
	return all
}

func load[R any](name string) (*R, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	recording := new(R)
	return recording, json.NewDecoder(r).Decode(recording)
}

// SaveRecording writes a recording to a path without the suffix.
func SaveRecording(t testing.TB, name string, recording any) {
	t.Helper()
	f, err := os.Create(name + recordingSuffix)
	if err != nil {
		t.Fatal(err)
	}
	w := gzip.NewWriter(f)
	if err := errors.Join(json.NewEncoder(w).Encode(recording), w.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
}
