// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

func TestOnlyCompleteDumpsAreCopied(t *testing.T) {
	required.Root(t, "using the credentials of a process needs root")
	const uid, gid, group = 1000, 1001, 2000
	for name, complete := range map[string]bool{"complete": true, "capture killed": false} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			root := onDisk(t)
			// The process can write there as a member of the group.
			must(t, os.Mkdir(filepath.Join(root, "data"), 0o770))
			must(t, os.Chown(filepath.Join(root, "data"), 0, group))
			must(t, os.Chmod(filepath.Join(root, "data"), 0o770))
			f.identity.result.Annotations = map[string]string{podcopy.Annotation: "/data/core"}
			w, crash := f.begin(t)
			crash.Meta.UID = uid
			crash.Meta.GID = gid
			must(t, w.WriteFile(spool.ContextDir+"/proc/status", []byte("Groups:\t2000 \n")))
			dir, err := os.OpenFile(root, unix.O_PATH|unix.O_DIRECTORY, 0)
			must(t, err)
			defer dir.Close()
			crash.Root = dir
			f.Decide(t.Context(), crash)
			// From now on, the process may end and its mounts may disappear.
			must(t, os.Rename(filepath.Join(root, "data"), filepath.Join(root, "moved")))
			if complete {
				finish(t, w, spool.Outcome{Answered: true})
			} else {
				core, err := w.Create(spool.CoreFile)
				must(t, err)
				_, err = core.WriteString("half")
				must(t, errors.Join(err, core.Close(), w.Close()))
			}
			f.Ended(crash)
			e := f.wait(t, crash.Entry)
			var st unix.Stat_t
			err = unix.Stat(filepath.Join(root, "moved/core"), &st)
			if there := err == nil; there != complete {
				t.Errorf("copied %v: %v", there, err)
			}
			if complete && (st.Uid != uid || st.Gid != gid) {
				t.Errorf("the copy is owned by %d:%d, want %d:%d", st.Uid, st.Gid, uid, gid)
			}
			result, err := e.ReadFile(spool.CopyFile, podcopy.MaxResult)
			if complete && string(result) != `{"path":"/data/core"}` || !complete && !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the result is %s, %v", result, err)
			}
		})
	}
}

func TestOptOutThatIsConfirmedLatePreventsTheCopy(t *testing.T) {
	required.Root(t, "using the credentials of a process needs root")
	for want, labels := range map[bool]map[string]string{true: {}, false: disabled} {
		f := newOutage(t)
		f.identity.labels = labels
		f.identity.result.Annotations = map[string]string{podcopy.Annotation: "/data/core"}
		root := onDisk(t)
		must(t, os.Mkdir(filepath.Join(root, "data"), 0o700))
		w, crash := f.begin(t)
		dir, err := os.OpenFile(root, unix.O_PATH|unix.O_DIRECTORY, 0)
		must(t, err)
		t.Cleanup(func() { dir.Close() })
		crash.Root = dir
		f.Decide(t.Context(), crash)
		f.end(t, w, crash, spool.Outcome{Answered: true})
		if _, err := os.Stat(filepath.Join(root, "data/core")); (err == nil) != want {
			t.Errorf("with the labels %v, Stat of the copy = %v; want a copy: %t", labels, err, want)
		}
	}
}

func TestFailedCopyIsRecorded(t *testing.T) {
	f := newFixture(t)
	f.identity.result.Annotations = map[string]string{podcopy.Annotation: "/data/core"}
	w, crash := f.begin(t) // without its root directory
	f.Decide(t.Context(), crash)
	data, err := f.end(t, w, crash, spool.Outcome{Answered: true}).ReadFile(spool.CopyFile, podcopy.MaxResult)
	must(t, err)
	if r, err := podcopy.DecodeResult(data); err != nil || r.Reason != podcopy.ReasonFailed || r.Problem == "" {
		t.Errorf("result of the copy = %+v, %v; want ReasonFailed with a problem", r, err)
	}
}

func TestCopyOfAPodThatIsIdentifiedLateFailsWithThatReason(t *testing.T) {
	f := newFixture(t)
	f.identity.result.Annotations = map[string]string{podcopy.Annotation: "/data/core"}
	f.identity.wait = make(chan struct{})
	w, crash := f.begin(t)
	hold, release := context.WithCancel(t.Context())
	release()
	f.Decide(hold, crash)
	close(f.identity.wait)
	data, err := f.end(t, w, crash, spool.Outcome{Answered: true}).ReadFile(spool.CopyFile, podcopy.MaxResult)
	if err != nil || !strings.Contains(string(data), "identified the pod too late") {
		t.Errorf("result of the copy = %s, %v; want a failure because of the late identity", data, err)
	}
}

// onDisk returns a directory that is not on a tmpfs, because copies to a tmpfs are refused.
func onDisk(t *testing.T) string {
	t.Helper()
	for _, base := range []string{t.TempDir(), "."} {
		dir, err := os.MkdirTemp(base, "root")
		must(t, err)
		t.Cleanup(func() { os.RemoveAll(dir) })
		var st unix.Statfs_t
		must(t, unix.Statfs(dir, &st))
		if st.Type != unix.TMPFS_MAGIC {
			must(t, os.Chmod(dir, 0o755))
			return dir
		}
	}
	required.Missing(t, "all directories are on a tmpfs")
	return ""
}
