// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcopy

import (
	"path"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/spool"
)

var crash = spool.Meta{
	PID: 7, TID: 8, UID: 1000, GID: 1001, Signal: 11, Dumpable: 1, CrashTime: 1790000000e9, Comm: "../x y\n", Exe: "/app/server",
}

func TestPatternIsExpandedLikeInKernel(t *testing.T) {
	for pattern, want := range map[string]string{
		"/data/core-%e-%p-%t":  "/data/core-..!x_y_-7-1790000000",
		"/core":                "/core",
		"/a/b/%f.%s.%i":        "/a/b/server.11.8",
		"/a/%E":                "/a/!app!server",
		"/a/%u:%g@%h%%":        "/a/1000:1001@web-0%",
		"/devices/process/%p":  "/devices/process/7",
		"/a/..%p":              "/a/..7",
		"/a/" + "%E%E%E%E%E%E": "/a/" + strings.Repeat("!app!server", 6),
	} {
		dir, name, err := expand(pattern, &crash, "web-0")
		if got := path.Join(dir, name); err != nil || got != want {
			t.Errorf("expand(%q) = %q, %v; want %q", pattern, got, err, want)
		}
	}
}

func TestInvalidPatternIsRefused(t *testing.T) {
	for _, pattern := range []string{
		"", "|/bin/sh -c x", "@@/run/socket", "core.%p", "./core", "/", "/data/", "/data//core", "/data/../core", "/../core", "/./core", "/data/.", "/data/..",
		"/data/%z", "/data/%", "/data/core%P", "/data/%F", "/%h/core", "/proc/1/core", "/proc/core", "/sys/core", "/dev/shm/core", "/data/co\x00re", "/data/\x1b[31m", "/dätä/core",
		"/" + strings.Repeat("x", 256), strings.Repeat("/x", 300), "/data/...",
	} {
		if _, _, err := expand(pattern, &crash, "web-0"); err == nil || reasonOf(err) != "refused" {
			t.Errorf("expand(%q) = %v, want the reason refused", pattern, err)
		}
	}
}

func TestValuesCannotContainPaths(t *testing.T) {
	for comm, want := range map[string]string{"": "_", ".": "!", "..": "!!", "/": "!", "../..": "..!..", "a\x00b": "a_b", "a\xff\x7f": "a__"} {
		_, name, err := expand("/data/%e", &spool.Meta{Comm: comm}, "")
		if name != want || err != nil {
			t.Errorf("expand for the process name %q = %q, %v; want %q", comm, name, err, want)
		}
	}
}

func FuzzPattern(f *testing.F) {
	f.Add("/data/core-%e-%p-%t", "server", "/app/server", "web-0")
	f.Add("|/bin/sh", "..", "/", "\x00")
	f.Add("/a/%h%e%E%f", "/", "../../etc", strings.Repeat("h", 300))
	f.Fuzz(func(t *testing.T, pattern, comm, exe, host string) {
		dir, name, err := expand(pattern, &spool.Meta{Comm: comm, Exe: exe}, host)
		if err == nil {
			if name == "" || name == "." || name == ".." || len(name) > maxName || strings.ContainsAny(name, "/\x00\n") || !printable(name) {
				t.Fatalf("name %q", name)
			}
			if !strings.HasPrefix(dir, "/") || strings.Contains(dir+"/", "/../") || !printable(dir) {
				t.Fatalf("directory %q", dir)
			}
			if !Matches(pattern, name) {
				t.Fatalf("Matches(%q, %q) = false, want true for the name of a copy", pattern, name)
			}
			return
		}
		if reasonOf(err) != "refused" || !printable(err.Error()) || len(err.Error()) > 700 {
			t.Fatalf("expand = %q, want the reason refused, in at most 700 printable bytes", err)
		}
	})
}

func printable(s string) bool {
	return strings.IndexFunc(s, func(r rune) bool { return r < ' ' || r > '~' }) < 0
}
