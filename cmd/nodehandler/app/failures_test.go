// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/publish/crashrecord"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

// fakeHost creates a directory with the files of /proc/sys, and returns the flag for it.
func fakeHost(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for name, value := range map[string]string{"core_pattern": "core", "core_pipe_limit": "0", "random/boot_id": "b"} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, "kernel", name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "kernel", name), []byte(value+"\n"), 0o644))
	}
	return "--proc-sys=" + dir
}

func TestUploadsContinueDespiteFailures(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	for name, tc := range map[string]struct {
		args []string
		want string // in the log
		// before prepares the dump directory.
		before func(t *testing.T, dir string)
	}{
		"--host-dir is not writable": {
			args: []string{"--capture=pipe", "--host-dir=/proc/full", fakeHost(t)}, want: `component="kernel-settings"`,
		},
		"--core-socket cannot be created": {
			args: []string{"--capture=socket", "--core-socket=/proc/full/core.sock", fakeHost(t)}, want: `component="core-socket"`,
		},
		"the port of the probes is in use": {args: []string{"--listen-address=" + listener.Addr().String()}, want: `component="http"`},
		"the check file cannot be written": {args: []string{"--check-file=/proc/full"}, want: `component="check-file"`},
		"the spool cannot be opened": {want: `component="spool"`, before: func(t *testing.T, dir string) {
			must(t, os.WriteFile(filepath.Join(dir, dumpdir.SpoolDir), nil, 0o600))
		}},
		"no free inodes": {before: fill},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := &dumps{dir: t.TempDir()}
			d.add(t, 0, 1<<20)
			if tc.before != nil {
				tc.before(t, d.dir)
			}
			url := "file://" + t.TempDir()
			h := startProcess(t, nil, append(tc.args, "--store="+url, d.dir)...)
			uploaded := func() bool {
				names, err := filepath.Glob(filepath.Join(d.dir, "team/*/app/core.*"))
				must(t, err)
				var disk unix.Statfs_t
				must(t, unix.Statfs(d.dir, &disk))
				return len(names) == 0 && (disk.Files == 0 || disk.Ffree > 0) // the node handler closes the file after its removal
			}
			h.eventually(t, "the first dump is uploaded", uploaded)
			d.add(t, 1, 1<<20)
			h.eventually(t, "the second dump is uploaded", uploaded)
			h.eventually(t, "the failure is logged", func() bool { return strings.Contains(h.output(), tc.want) })
			must(t, h.terminate(t))
			d.check(t, url)
		})
	}
}

// fill mounts a file system without free inodes at dir. A node handler has already used that file
// system.
func fill(t *testing.T, dir string) {
	core, err := os.ReadFile(filepath.Join(dir, "team/pod-0/app/core.1"))
	must(t, err)
	required.Root(t, "needs root to mount a file system")
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "nr_inodes=64"); err != nil {
		required.Missing(t, "mounting requires root: "+err.Error())
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	root, err := dumpdir.OpenRoot(dir)
	must(t, err)
	s, err := spool.Open(filepath.Join(dir, dumpdir.SpoolDir))
	must(t, err)
	_, err = crashrecord.New(s, nil, crashrecord.Options{})
	must(t, errors.Join(err, root.Close(), s.Close()))
	for _, pod := range []string{"pod-0", "pod-1"} {
		must(t, os.MkdirAll(filepath.Join(dir, "team", pod, "app"), 0o755))
	}
	must(t, os.WriteFile(filepath.Join(dir, "team/pod-0/app/core.1"), core, 0o600))
	for i := 0; ; i++ {
		err := os.WriteFile(filepath.Join(dir, fmt.Sprint("other-", i)), nil, 0o600)
		if errors.Is(err, syscall.ENOSPC) {
			return
		}
		must(t, err)
	}
}

// addToSpool writes a finished, unidentified dump to the spool in the same way as corepipe.
func addToSpool(t *testing.T, dir string, core []byte) {
	t.Helper()
	s, err := spool.Open(filepath.Join(dir, dumpdir.SpoolDir))
	must(t, err)
	defer s.Close()
	meta := &spool.Meta{Mode: "pipe", HostPID: 7, CrashTime: time.Now().UnixNano()}
	w, err := s.Create(spool.NewName(meta))
	must(t, err)
	must(t, w.WriteMeta(meta))
	must(t, errors.Join(w.WriteFile(spool.CoreFile, core), w.Finish(spool.Outcome{Size: int64(len(core))})))
}

func TestReplacedDirectoryIsOpenedAgain(t *testing.T) {
	t.Parallel()
	d := &dumps{dir: filepath.Join(t.TempDir(), "dumps")}
	must(t, os.Mkdir(d.dir, 0o755))
	check := filepath.Join(t.TempDir(), "check")
	h := startProcess(t, nil, "--store=file://"+t.TempDir(), "--check-file="+check, d.dir)
	h.eventually(t, "the node handler is ready", func() bool { return readCheck(check) == "alive" })
	waiting := func() bool {
		entries, err := filepath.Glob(filepath.Join(d.dir, dumpdir.SpoolDir, "*/*-*"))
		must(t, err)
		return len(entries) > 0
	}
	addToSpool(t, d.dir, []byte("core"))
	h.eventually(t, "the dump in the spool is uploaded", func() bool { return !waiting() })

	// The node handler can still add a file during the removal.
	h.eventually(t, "the spool is removed", func() bool { return os.RemoveAll(filepath.Join(d.dir, dumpdir.SpoolDir)) == nil })
	addToSpool(t, d.dir, []byte("core"))
	h.eventually(t, "the dump in the new spool is uploaded", func() bool { return !waiting() })

	must(t, os.Rename(d.dir, d.dir+".old"))
	must(t, os.Mkdir(d.dir, 0o755))
	addToSpool(t, d.dir, []byte("core"))
	d.add(t, 0, 1<<20)
	h.eventually(t, "the dumps in the new directory are uploaded", func() bool { return !waiting() && len(d.remaining(t)) == 0 })
	must(t, h.terminate(t))
}

func TestSettingsAreRestoredIfSpoolCannotBeOpened(t *testing.T) {
	host, err := os.MkdirTemp("", "h") // a short path, because core_pattern is limited to 127 bytes
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(host) })
	corepipe := filepath.Join(t.TempDir(), "corepipe")
	must(t, os.WriteFile(corepipe, nil, 0o755))
	dir := t.TempDir()
	settings := fakeHost(t)
	start := func(more ...string) *process {
		return startProcess(t, nil, append(more, "--store=file://"+t.TempDir(), "--capture=pipe", "--host-dir="+host, "--corepipe="+corepipe, settings, dir)...)
	}
	pattern := func() string {
		data, err := os.ReadFile(filepath.Join(strings.TrimPrefix(settings, "--proc-sys="), "kernel/core_pattern"))
		must(t, err)
		line, _, _ := strings.Cut(string(data), "\n") // the rest is from an earlier value, because this is a regular file
		return line
	}
	h := start()
	h.eventually(t, "the settings are applied", func() bool { return strings.HasPrefix(pattern(), "|"+host) })
	must(t, h.terminate(t))
	must(t, os.RemoveAll(filepath.Join(dir, dumpdir.SpoolDir)))
	must(t, os.WriteFile(filepath.Join(dir, dumpdir.SpoolDir), nil, 0o600))
	h = start("--restore-on-exit")
	h.eventually(t, "the spool cannot be opened", func() bool { return strings.Contains(h.output(), `component="spool"`) })
	must(t, h.terminate(t))
	if p := pattern(); p != "core" {
		t.Errorf("core_pattern is %q", p)
	}
}
