// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

// lost is the maximum number of bytes that an interrupted call has received in vain: the requests
// in progress, the frames that are being decompressed, and the seek table. It applies to objects
// below 48 MiB, where pieces stay at basePiece.
func lost(o Options, frameSize int) int64 {
	return int64(o.Workers*basePiece + (o.Workers+1)*frameSize + 64<<10)
}

func TestInterruptedDownloadResumes(t *testing.T) {
	const sent, frame = 16 << 20, 256 << 10
	content := randomBytes(24<<20, 3)
	object := compress(t, content, frame)
	d := dumpOf(content, object, true)
	for _, keep := range []bool{false, true} {
		s := newServer(t, object)
		dir := newDir(t)
		o := testOptions()
		o.KeepCompressed = keep
		dir.interrupt(s, d, o, sent)
		o.Meter = &Meter{}
		name, err := dir.fetch(s, d, o)
		if err != nil {
			t.Fatal(err)
		}
		if n := o.Meter.Resumed(); n < sent-lost(o, frame) {
			t.Errorf("%s: resumed with %d of %d bytes", name, n, sent)
		}
		if keep {
			dir.wantOnly("x.core.zst", object)
		} else {
			dir.wantOnly("x.core", content)
		}
	}
}

// The compressed file of an earlier call belongs to another version of the object.
func TestChangedObjectIsNotResumed(t *testing.T) {
	content := randomBytes(4<<20, 6)
	object := compress(t, content, 256<<10)
	s := newServer(t, object)
	dir := newDir(t)
	o := testOptions()
	o.Workers = 1
	o.KeepCompressed = true
	dir.interrupt(s, dumpOf(content, object, true), o, 3<<20)
	object = compress(t, content, 100<<10)
	s.set(func() { s.object, s.etag = object, `"two"` })
	if _, err := dir.fetch(s, dumpOf(content, object, true), o); err != nil {
		t.Fatal(err)
	}
	dir.wantOnly("x.core.zst", object)
}

// A power failure can change or truncate a file.
func TestDamagedPartIsDownloadedAgain(t *testing.T) {
	content := randomBytes(8<<20, 8)
	object := compress(t, content, 128<<10)
	d := dumpOf(content, object, true)
	o := testOptions()
	o.Workers = 1
	overwrite := func(f *os.File, offset int64) error {
		_, err := f.WriteAt(make([]byte, 200_000), offset)
		return err
	}
	for name, damage := range map[string]func(f *os.File, size int64) error{
		"empty":               func(f *os.File, _ int64) error { return f.Truncate(0) },
		"shorter":             func(f *os.File, size int64) error { return f.Truncate(size/2 + 1) },
		"zeros in the middle": func(f *os.File, size int64) error { return overwrite(f, size/2) },
		"zeros at the end":    func(f *os.File, size int64) error { return overwrite(f, size-1000) },
	} {
		s := newServer(t, object)
		dir := newDir(t)
		dir.interrupt(s, d, o, 6<<20)
		f, err := os.OpenFile(filepath.Join(dir.path, "x.core.part"), os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		info, err := f.Stat()
		if err == nil {
			err = errors.Join(damage(f, info.Size()), f.Close())
		}
		if err == nil {
			_, err = dir.fetch(s, d, o)
		}
		if err != nil {
			t.Fatalf("%s: fetch: %v", name, err)
		}
		dir.wantOnly("x.core", content)
	}
}

// A proxy can answer with its own page, for example to log in.
func TestUnexpectedAnswerKeepsPart(t *testing.T) {
	content := randomBytes(4<<20, 5)
	object := compress(t, content, 256<<10)
	d := dumpOf(content, object, true)
	s := newServer(t, object)
	dir := newDir(t)
	o := testOptions()
	o.Workers = 1
	dir.interrupt(s, d, o, 3<<20)
	s.set(func() {
		s.respond = func(_ int64, w http.ResponseWriter, _ *http.Request) bool {
			_, _ = w.Write([]byte("log in"))
			return true
		}
	})
	_, err := dir.fetch(s, d, o)
	wantError(t, err, ErrMismatch, "")
	if dir.files() != "x.core.part" {
		t.Errorf("files are %q, want the part of the first call", dir.files())
	}
}

func TestFileRemovesPartsOfEarlyVersion(t *testing.T) {
	content := coreLike(newRand(1), 300_000)
	object := compress(t, content, 100_000)
	dump := dumpOf(content, object, true)
	for _, keep := range []bool{false, true} {
		for _, sha256 := range []string{dump.SHA256, "of another core"} {
			s := newServer(t, object)
			dir := newDir(t)
			state := fmt.Sprintf(`{"version":1,"object":"ID","etag":"\"one\"","size":%d,"sha256":%q}`+"\n+ 0 1000\n", len(object), sha256)
			preallocated := make([]byte, len(object)) // the early version received the parts in any order
			copy(preallocated, object[:1000])
			for name, old := range map[string][]byte{"x.state": []byte(state), "x.core.zst.part": preallocated, "x.core.part": content[:500]} {
				if err := os.WriteFile(filepath.Join(dir.path, name), old, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			o := testOptions()
			o.KeepCompressed = keep
			if _, err := dir.fetch(s, dump, o); err != nil {
				t.Fatal(err)
			}
			if sha256 != dump.SHA256 {
				if _, err := os.Stat(filepath.Join(dir.path, "x.state")); err != nil {
					t.Errorf("removed the file of another program: %v", err)
				}
				continue
			}
			if keep {
				dir.wantOnly("x.core.zst", object)
			} else {
				dir.wantOnly("x.core", content)
			}
		}
	}
}
