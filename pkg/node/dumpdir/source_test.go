// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
)

func TestW7_FileIsOfferedAfterWriterHasClosedIt(t *testing.T) {
	f := newFixture(t)
	must(t, os.MkdirAll(filepath.Join(f.dir, "ns/pod/c"), 0o755))
	file, err := os.Create(filepath.Join(f.dir, "ns/pod/c/core.1"))
	must(t, err)
	for _, half := range [][]byte{core(100_000)[:50_000], core(100_000)[50_000:]} {
		_, err := file.Write(half)
		must(t, err)
		f.expect(t)
	}
	must(t, file.Close())
	f.expect(t, "ns/pod/c/core.1")
}

func TestIncompleteFileIsOfferedAfterSettle(t *testing.T) {
	f := newFixture(t)
	write(t, filepath.Join(f.dir, "ns/pod/c/core.1"), core(100_000)[:60_000])
	f.expect(t)
	f.opts.Settle = 0
	o, err := f.expect(t, "ns/pod/c/core.1")["ns/pod/c/core.1"].Open()
	must(t, err)
	defer o.File.Close()
	if o.Size != 60_000 || o.Record.Status.PromisedSize != 100_000 {
		t.Errorf("%d bytes of %d", o.Size, o.Record.Status.PromisedSize)
	}
}

func TestEachScanOffersAllFinishedFiles(t *testing.T) {
	f := newFixture(t)
	f.full = true
	write(t, filepath.Join(f.dir, "ns/pod/c/core.1"), core(5000))
	f.expect(t, "ns/pod/c/core.1")
	f.full = false
	write(t, filepath.Join(f.dir, "ns/pod/c/core.2.tmp"), core(5000))
	f.expect(t, "ns/pod/c/core.1")
	must(t, os.Rename(filepath.Join(f.dir, "ns/pod/c/core.2.tmp"), filepath.Join(f.dir, "ns/pod/c/core.2")))
	must(t, os.Rename(filepath.Join(f.dir, "ns"), filepath.Join(f.dir, "renamed")))
	f.expect(t, "renamed/pod/c/core.1", "renamed/pod/c/core.2")
}

func TestW14_IgnoredFilesAreNotModified(t *testing.T) {
	f := newFixture(t)
	reasons := createIgnored(t, f.dir)
	write(t, filepath.Join(f.dir, "notes.txt"), []byte("the name does not match the template"))
	reasons["notes.txt"] = ignoredName
	before := attributes(t, f.dir)
	f.expect(t)
	for name, reason := range reasons {
		if !f.problems.known(name, string(reason)) {
			t.Errorf("%s is not reported as %s", name, reason)
		}
	}
	if after := attributes(t, f.dir); !maps.Equal(before, after) {
		t.Errorf("the files were %v, are now %v", before, after)
	}
}

// attributes returns the mode, owner and number of links of all files.
func attributes(t *testing.T, dir string) map[string]string {
	t.Helper()
	attrs := map[string]string{}
	for _, name := range names(t, dir) {
		var st unix.Stat_t
		must(t, unix.Lstat(name, &st))
		attrs[name] = fmt.Sprintf("%o %d:%d %d", st.Mode, st.Uid, st.Gid, st.Nlink)
	}
	return attrs
}

func TestW12_UnusableFilesAreQuarantined(t *testing.T) {
	f := newFixture(t)
	f.opts.Rules.MaxSize = 60_000
	for name, data := range map[string][]byte{
		"ns/pod/c/core.1":    []byte("text"),
		"ns/pod/c/core.2":    {},
		"ns/pod/c/core.3.gz": []byte("text"),
		"ns/pod/c/core.4.gz": zipped(t, []byte("text")),
		"ns/pod/c/core.5":    core(70_000),
		"ns/pod/core.6":      core(1000),
		"NS/pod/c/core.7":    core(1000),
		"ns/pod/c/core.9.gz": zipped(t, core(70_000)[:10_000]), // only its header shows the size
		"ns/pod/c/core.8":    []byte("\xfd7zXZ\x00 and so on"),
	} {
		write(t, filepath.Join(f.dir, name), data)
	}
	f.opts.Settle = 0
	f.expect(t)
	notes := f.quarantined(t)
	if len(notes) != 9 || !strings.Contains(strings.Join(notes, ""), "it is an xz file; gzip and zstd are supported") {
		t.Errorf("%d files in quarantine: %s", len(notes), notes)
	}
}

func TestW6_HugeFileIsQuarantined(t *testing.T) {
	f := newFixture(t)
	f.opts.Rules.MaxSize = 1 << 30
	f.opts.Settle = 0
	name := filepath.Join(f.dir, "ns/pod/c/core.1")
	write(t, name, core(1000))
	must(t, os.Truncate(name, 8<<40)) // ext4 allows 16 TiB
	f.expect(t)
	if notes := f.quarantined(t); len(notes) != 1 {
		t.Errorf("in quarantine: %s", notes)
	}
}

func TestCodecIsDetectedFromContent(t *testing.T) {
	f := newFixture(t)
	f.opts.Settle = 0
	write(t, filepath.Join(f.dir, "ns/pod/c/core.1"), zipped(t, core(1000)))
	write(t, filepath.Join(f.dir, "ns/pod/c/core.2.gz"), core(1000))
	offered := f.scanOnce(t)
	for name, codec := range map[string]storage.Codec{"ns/pod/c/core.1": storage.CodecGzip, "ns/pod/c/core.2.gz": storage.CodecNone} {
		o, err := offered[name].Open()
		must(t, err)
		if o.Codec != codec || o.Record.Status.PromisedSize != 1000 {
			t.Errorf("%s: codec %q, status %+v; want %q and 1000 promised bytes", name, o.Codec, o.Record.Status, codec)
		}
		must(t, o.File.Close())
	}
}

func TestW10_LargeDirectoryIsReadInBatches(t *testing.T) {
	r, dir := openRoot(t)
	const n = 3*readDirBatch + 1
	for i := range n {
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("core.%d", i+1)), nil, 0o600))
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	found := 0
	for range r.files(ctx, func(string) {}) {
		found++
	}
	if found != n {
		t.Errorf("found %d of %d files", found, n)
	}
	found = 0
	for range r.files(ctx, func(string) {}) {
		cancel()
		found++
	}
	if found > readDirBatch {
		t.Errorf("found %d files after the context ended", found)
	}
}

func TestW10_DepthIsLimited(t *testing.T) {
	f := newFixture(t)
	f.opts.Rules.Defaults = PathIdentity{"ns", "pod", "c"}
	deep := strings.Repeat("d/", maxDepth)
	write(t, filepath.Join(f.dir, deep, "core.1"), core(1000))
	write(t, filepath.Join(f.dir, deep, "d/core.2"), core(1000))
	f.expect(t, deep+"core.1")
}

func TestRunEndsIfTheDirectoryIsReplaced(t *testing.T) {
	f := newFixture(t)
	done := make(chan error, 1)
	go func() { done <- f.Run(t.Context(), func(*Dump) bool { return true }) }()
	must(t, os.Rename(f.dir, f.dir+"x"))
	if err := <-done; !errors.Is(err, spool.ErrReplaced) {
		t.Errorf("Run = %v, want ErrReplaced", err)
	}
}

func TestW15_OtherFileSystemsAreIgnored(t *testing.T) {
	r, dir := openRoot(t)
	mountTmpfs(t, filepath.Join(dir, "ns"))
	write(t, filepath.Join(dir, "ns/core.1"), core(1000))
	var ignored *IgnoredError
	if _, err := r.open("ns/core.1"); !errors.As(err, &ignored) || ignored.Reason != IgnoredMount {
		t.Errorf("Open = %v, want IgnoredMount", err)
	}
	found := maps.Collect(r.files(t.Context(), func(string) {}))
	if names := slices.Collect(maps.Keys(found)); !slices.Equal(names, []string{"ns"}) || !errors.Is(found["ns"], unix.EXDEV) {
		t.Errorf("the mount was read: %v", found)
	}
}
