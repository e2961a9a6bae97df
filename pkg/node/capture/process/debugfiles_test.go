// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"io"
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/test/required"
)

func TestP10_DebugFilesAreRegularFilesBelowTheRoot(t *testing.T) {
	required.Root(t, "needs root to change the user")
	outside := t.TempDir()
	t.Chdir(outside)
	must(t, os.Mkdir("root", 0o755))
	must(t, os.Chmod("root", 0o755))
	must(t, os.Mkdir("root/closed", 0o700))
	for name, mode := range map[string]os.FileMode{"host": 0o644, "root/public": 0o644, "root/private": 0o640, "root/closed/public": 0o644} {
		must(t, os.WriteFile(name, []byte(name), mode))
		must(t, os.Chmod(name, mode))
	}
	for name, target := range map[string]string{"inside": "/public", "absolute": outside + "/host", "relative": "../host"} {
		must(t, os.Symlink(target, "root/"+name))
	}
	must(t, unix.Mkfifo("root/fifo", 0o644))
	open := func(root string, local bool, limit int, paths ...string) (got []string) {
		dir, err := os.Open(root)
		must(t, err)
		defer dir.Close()
		p := &Process{root: dir}
		p.localRoot.Store(local)
		files := p.DebugFiles(paths, limit)
		defer corestack.CloseFiles(files)
		for _, f := range files {
			content, err := io.ReadAll(f.File)
			must(t, err)
			got = append(got, f.DebugPath+"="+string(content))
		}
		return got
	}
	paths := []string{"/absolute", "/relative", "/../host", "/fifo", "/", "/private", "/closed/public", "/missing", "/public", "/inside"}
	want := []string{"/public=root/public", "/inside=root/public"}
	for _, limit := range []int{1, 2} {
		if got := open("root", true, limit, paths...); !slices.Equal(got, want[:limit]) {
			t.Errorf("opened %q, want %q", got, want[:limit])
		}
	}
	if got := open("root", false, 1, paths...); got != nil {
		t.Errorf("opened %q, want nothing on a file system that is not local", got)
	}
	if got := open("/", true, 1, "/proc/version"); got != nil {
		t.Errorf("opened %q, want nothing in another mount", got)
	}
}
