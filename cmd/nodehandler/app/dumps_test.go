// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers"
	"example.io/coredump/pkg/storage/storagetest"
)

// dumps manages the core files of a test. sums contains their SHA-256 checksums by pod.
type dumps struct {
	dir  string
	sums map[string]string
}

// add writes a core file of the given size for pod n. Every third file is compressed.
func (d *dumps) add(t *testing.T, n, size int) {
	t.Helper()
	pod := fmt.Sprintf("pod-%d", n)
	core := corefiletest.Core(size, uint64(n))
	sum := sha256.Sum256(core)
	if d.sums == nil {
		d.sums = map[string]string{}
	}
	d.sums[pod] = hex.EncodeToString(sum[:])
	name := fmt.Sprintf("core.%d", n+1)
	if n%3 == 2 {
		var b bytes.Buffer
		z, err := gzip.NewWriterLevel(&b, gzip.BestSpeed)
		must(t, err)
		_, err = z.Write(core)
		must(t, errors.Join(err, z.Close()))
		core = b.Bytes()
		name = name + ".gz"
	}
	dir := filepath.Join(d.dir, "team", pod, "app")
	must(t, os.MkdirAll(dir, 0o755))
	must(t, os.WriteFile(filepath.Join(dir, name), core, 0o600))
}

// remaining returns the files that are still on the node.
func (d *dumps) remaining(t *testing.T) (files []string) {
	t.Helper()
	must(t, filepath.WalkDir(d.dir, func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.Name() == dumpdir.SpoolDir:
			return fs.SkipDir
		case !e.IsDir():
			files = append(files, name)
		}
		return nil
	}))
	return files
}

// check checks that the store contains each dump exactly once, with its checksum, and no other
// cores.
func (d *dumps) check(t *testing.T, url string) {
	t.Helper()
	var got, want []string
	for _, r := range storagetest.Dumps(t, openStore(t, url)) {
		got = append(got, fmt.Sprint(r.Spec.PodName, " ", r.Status.SHA256, " truncated ", r.Status.Truncated))
	}
	for pod, sum := range d.sums {
		want = append(want, fmt.Sprint(pod, " ", sum, " truncated ", false))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("stored\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if n := coresWithoutRecord(t, url); n != 0 {
		t.Errorf("%d cores have no record", n)
	}
}

func openStore(t *testing.T, url string) storage.Bucket {
	t.Helper()
	bucket, err := drivers.Open(t.Context(), url)
	must(t, err)
	return bucket
}

func coresWithoutRecord(t *testing.T, url string) (n int) {
	t.Helper()
	for obj, err := range openStore(t, url).List(t.Context(), "", "") {
		must(t, err)
		if k, isDump := storage.ParseKey(obj.Key); isDump && obj.Key == k.Record() {
			n--
		} else if isDump {
			n++
		}
	}
	return n
}

// uploaded describes the dumps in the store, sorted.
func uploaded(t *testing.T, url string) (dumps []string) {
	t.Helper()
	for _, d := range storagetest.Dumps(t, openStore(t, url)) {
		text := fmt.Sprintf("%s %d", d.Spec.PodName, d.Status.Size)
		if d.Status.Truncated {
			text += " truncated"
		}
		dumps = append(dumps, text)
	}
	slices.Sort(dumps)
	return dumps
}
