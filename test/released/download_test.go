// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package released_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/commands"
	"example.io/coredump/pkg/storage/seekable"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// TestPartialDownloadsOfReleasesAreResumed repeats the commands during which the plugin of a
// release was killed.
func TestPartialDownloadsOfReleasesAreResumed(t *testing.T) {
	without := slices.DeleteFunc(released.Releases(t), func(release string) bool {
		return released.Read(t, release, "download.tar.gz") != nil
	})
	released.Each(t, released.Releases(t), without, func(t *testing.T, release string) {
		d := partialDownloads{dir: released.ExtractFile(t, release, "download.tar.gz")}
		required.NoError(t, json.Unmarshal(readFile(t, d.dir, "dump.json"), &d.dump))
		d.object = readFile(t, d.dir, "core.zst")
		open := func(_ context.Context, offset, length int64) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(d.object[offset:][:length])), nil
		}
		table, err := seekable.ReadTable(t.Context(), open, int64(len(d.object)))
		required.NoError(t, err)
		frameStart := func(partSize int64) int64 {
			first, _ := table.Range(partSize, 1)
			return table.Frame(first).Offset
		}

		d.resume(t, "plain", d.dump.Status.SHA256, frameStart)
		d.resume(t, "compressed", sum(d.object), func(partSize int64) int64 { return partSize }, "--keep-compressed")
	})
}

// partialDownloads is the content of download.tar.gz.
type partialDownloads struct {
	dir    string
	dump   v1alpha1.CoreDump
	object []byte
}

// resume completes the download in a directory, and compares the file's SHA-256 with want. known
// returns the number of the object's bytes that a part makes unnecessary.
func (d partialDownloads) resume(t *testing.T, dir, want string, known func(partSize int64) int64, flags ...string) {
	t.Helper()
	c := clustertest.New(t, commands.Command)
	c.Dir = filepath.Join(d.dir, dir)
	c.Dumps = append(c.Dumps, d.dump)
	c.Bodies[d.dump.Name] = d.object
	part := c.Files()[0]
	missing := len(d.object) - int(known(int64(len(readFile(t, c.Dir, part)))))

	c.Expect(0, nil, append([]string{"download", d.dump.Name, "-n", d.dump.Namespace, "-o", c.Dir}, flags...)...)
	name := strings.TrimSuffix(part, ".part")
	if files := c.Files(); !slices.Equal(files, []string{name}) {
		t.Fatalf("the download of %s leaves the files %q, want only %s", part, files, name)
	}
	if got := sum(readFile(t, c.Dir, name)); got != want {
		t.Errorf("%s has the SHA-256 %s, want %s", name, got, want)
	}
	const overhead = 1 + 64<<10 // the first byte, and the end of the object with its seek table
	c.Locked(func() {
		if c.Sent > missing+overhead {
			t.Errorf("%s needs %d of %d bytes, but the server has sent %d", part, missing, len(d.object), c.Sent)
		}
	})
}

func sum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

func readFile(t *testing.T, dir, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, name))
	required.NoError(t, err)
	return data
}
