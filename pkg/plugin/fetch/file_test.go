// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

func TestFileAndStreamDownloadAllFormats(t *testing.T) {
	for _, size := range []int{0, 1, 4096, 500_001} {
		for _, form := range []string{"seekable", "zstd", "plain", "no ranges", "no ranges, plain"} {
			for _, keep := range []bool{false, true} {
				t.Run(fmt.Sprint(form, "/", size, "/", keep), func(t *testing.T) {
					content := coreLike(newRand(uint64(size)), size)
					object := content
					compressed := !strings.Contains(form, "plain")
					switch {
					case form == "zstd":
						e, err := zstd.NewWriter(nil)
						if err != nil {
							t.Fatal(err)
						}
						object = append([]byte{0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 'x'}, e.EncodeAll(content, nil)...) // a skippable frame first
					case compressed:
						object = compress(t, content, 100_000)
					}
					s := newServer(t, object)
					s.noRanges = strings.Contains(form, "no ranges")
					dir := newDir(t)
					o := testOptions()
					o.KeepCompressed = keep
					name, err := dir.fetch(s, dumpOf(content, object, compressed), o)
					if err != nil {
						t.Fatal(err)
					}
					if keep && compressed {
						dir.wantOnly("x.core.zst", object)
					} else {
						dir.wantOnly("x.core", content)
					}
					before := s.requests.Load()
					if again, err := dir.fetch(s, dumpOf(content, object, compressed), o); again != name ||
						err != nil || s.requests.Load() != before {
						t.Errorf("second call: %s, %v, %d requests", again, err, s.requests.Load()-before)
					}
					var b bytes.Buffer
					if err := Stream(t.Context(), s.Object(), dumpOf(content, object, compressed), &b, o); err != nil {
						t.Fatal(err)
					}
					want := content
					if keep {
						want = object
					}
					if !bytes.Equal(b.Bytes(), want) {
						t.Errorf("the stream has %d bytes, want %d", b.Len(), len(want))
					}
				})
			}
		}
	}
}

// Compressed dumps of other programs can have large frames. Several of them would need too much
// memory.
func TestLargeFramesAreNotDecompressedInParallel(t *testing.T) {
	content := randomBytes(20<<20, 21)
	object := compress(t, content, maxFrame+1<<20)
	s := newServer(t, object)
	dir := newDir(t)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := dir.fetch(s, dumpOf(content, object, true), testOptions()); err != nil {
		t.Fatal(err)
	}
	if err := Stream(t.Context(), s.Object(), dumpOf(content, object, true), io.Discard, testOptions()); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 60<<20 {
		t.Errorf("allocated %d MiB", n>>20)
	}
	dir.wantOnly("x.core", content)
}

// occupied returns the number of bytes that a file takes on the disk.
func occupied(t *testing.T, path string) int64 {
	t.Helper()
	var st unix.Stat_t
	required.NoError(t, unix.Stat(path, &st))
	return st.Blocks * 512
}

func TestPagesOfZerosTakeNoDiskSpace(t *testing.T) {
	const size, offset, data = 8 << 20, 5 << 20, "something"
	content := make([]byte, size)
	copy(content[offset:], data)
	// APFS has only large holes, so the limit depends on a file with the same holes.
	reference, err := os.Create(filepath.Join(t.TempDir(), "reference"))
	required.NoError(t, err)
	_, err = reference.WriteAt([]byte(data), offset)
	required.NoError(t, errors.Join(err, reference.Truncate(size), reference.Sync(), reference.Close()))
	limit := occupied(t, reference.Name()) + 512<<10
	for _, compressed := range []bool{true, false} {
		object := content
		if compressed {
			object = compress(t, content, 1<<20)
		}
		dir := newDir(t)
		if _, err := dir.fetch(newServer(t, object), dumpOf(content, object, compressed), testOptions()); err != nil {
			t.Fatal(err)
		}
		dir.wantOnly("x.core", content)
		if n := occupied(t, filepath.Join(dir.path, "x.core")); n > limit {
			t.Errorf("compressed %v: the file occupies %d bytes, want at most %d", compressed, n, limit)
		}
	}
}

// An uncompressed core has no seek table, although its memory can end with one. Its end is
// downloaded only once.
func TestUncompressedCoreThatEndsWithASeekTable(t *testing.T) {
	for _, end := range [][]byte{compress(t, []byte("something"), 1000), nil} {
		content := append(coreLike(newRand(17), 300_000), end...)
		dir := newDir(t)
		o := testOptions()
		if _, err := dir.fetch(newServer(t, content), dumpOf(content, content, false), o); err != nil {
			t.Fatal(err)
		}
		dir.wantOnly("x.core", content)
		if n := o.Meter.Received(); n != int64(len(content)) {
			t.Errorf("received %d bytes for %d", n, len(content))
		}
	}
}

func TestParallelCallsForTheSameFileFail(t *testing.T) {
	content := coreLike(newRand(13), 300_000)
	object := compress(t, content, 128<<10)
	s := newServer(t, object)
	dir := newDir(t)
	var second error
	s.beforeWrite = func(*http.Request) {
		if second == nil {
			_, second = File(t.Context(), newServer(t, object).Object(), dumpOf(content, object, true), dir.root,
				testOptions())
		}
	}
	o := testOptions()
	o.Workers = 1
	if _, err := dir.fetch(s, dumpOf(content, object, true), o); err != nil {
		t.Fatal(err)
	}
	wantError(t, second, ErrBusy, "")
	dir.wantOnly("x.core", content)
}

// Other users may be able to write to the directory.
func TestExistingFilesThatAreNotPrivateAreNotUsed(t *testing.T) {
	content := coreLike(newRand(14), 300_000)
	object := compress(t, content, 128<<10)
	for _, name := range []string{"x.core.part", "x.core"} {
		for kind, create := range map[string]func(path, other string) error{
			"link":      func(path, other string) error { return os.Symlink(other, path) },
			"hard link": func(path, other string) error { return os.Link(other, path) },
			"directory": func(path, other string) error { return os.Mkdir(path, 0o700) },
			"readable": func(path, other string) error {
				return errors.Join(os.WriteFile(path, nil, 0o600), os.Chmod(path, 0o644)) // with any umask
			},
		} {
			dir := newDir(t)
			other := filepath.Join(required.MemoryDir(t), "other") // links need the same file system
			if err := os.WriteFile(other, []byte("precious"), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := create(filepath.Join(dir.path, name), other); err != nil {
				t.Fatal(err)
			}
			if _, err := dir.fetch(newServer(t, object), dumpOf(content, object, true), testOptions()); err == nil {
				t.Errorf("%s is a %s: no error", name, kind)
			}
			if got, _ := os.ReadFile(other); string(got) != "precious" {
				t.Errorf("%s is a %s: %q", name, kind, got)
			}
			if _, err := os.Lstat(filepath.Join(dir.path, name)); err != nil {
				t.Errorf("%s is a %s: %v", name, kind, err)
			}
		}
	}
}
