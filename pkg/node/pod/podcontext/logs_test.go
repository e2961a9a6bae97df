// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/test/required"
)

var must = required.NoError

// newLogs creates a directory with log files of a container. It also returns the identity of the
// container, with the LogPath of 0.log.
func newLogs(t *testing.T, files map[string]string) (Logs, identity.Container) {
	t.Helper()
	root := t.TempDir()
	dir := filepath.Join(root, "team_web-0_u1", "app")
	must(t, os.MkdirAll(dir, 0o755))
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	c := crashed
	c.LogPath = kubeletLogs + "/team_web-0_u1/app/0.log"
	return Logs{Root: root, Lines: 500, Bytes: 1 << 20}, c
}

func tail(t *testing.T, l Logs, c identity.Container) string {
	t.Helper()
	data, err := l.tail(cid, c)
	must(t, err)
	return string(data)
}

func TestTailReturnsTheLastLines(t *testing.T) {
	var b strings.Builder
	for i := range 1000 {
		b.WriteString(line(i, "text "+strings.Repeat("x", i%50)))
	}
	l, c := newLogs(t, map[string]string{"0.log": b.String(), "1.log": line(1, "after the restart")})
	got := tail(t, l, c)
	if strings.Count(got, "\n") != 500 || !strings.HasPrefix(got, "2026-01-02T03:04:05.000000500Z stdout text ") ||
		!strings.Contains(got, ".000000999Z stdout text xxx") {
		t.Errorf("%d lines: %.100q", strings.Count(got, "\n"), got)
	}
	// Without a path from the runtime, the log of the latest restart is used.
	for _, path := range []string{"", "/elsewhere/0.log"} {
		c.LogPath = path
		if got := tail(t, l, c); !strings.Contains(got, "after the restart") {
			t.Errorf("tail = %.100q, want the log of the latest restart", got)
		}
	}
}

func TestTailIncludesRotatedLog(t *testing.T) {
	l, c := newLogs(t, map[string]string{
		"0.log": line(3, "three"), "0.log.20260102-030405": line(2, "two"), "0.log.20260102-020405": line(1, "one"),
		"0.log.20260102-040405.gz": "\x1f\x8b", "0.log.20260102-050405.tmp": "x",
	})
	if got := tail(t, l, c); got != "2026-01-02T03:04:05.000000002Z stdout two\n2026-01-02T03:04:05.000000003Z stdout three\n" {
		t.Errorf("tail = %q, want the lines two and three, from the newest rotated log and the current one", got)
	}
}

func TestTailReadsOnlyTheEndOfLargeLogs(t *testing.T) {
	l, c := newLogs(t, map[string]string{"0.log": ""})
	l.Bytes = 1 << 10
	name := filepath.Join(l.Root, "team_web-0_u1", "app", "0.log")
	must(t, os.Truncate(name, 1<<40))
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	must(t, err)
	defer f.Close()
	for i := range 100 {
		if _, err := f.WriteString(line(i, "text")); err != nil {
			t.Fatal(err)
		}
	}
	got := tail(t, l, c)
	if len(got) > l.Bytes || len(got) < l.Bytes/2 || !strings.HasSuffix(got, ".000000099Z stdout text\n") ||
		!strings.HasPrefix(got, "2026-") {
		t.Errorf("%d bytes: %q", len(got), got)
	}
	// A line that is longer than the limit.
	must(t, os.WriteFile(name, []byte(line(1, strings.Repeat("y", 5000))+"\n"), 0o644))
	if got := tail(t, l, c); len(got) > l.Bytes {
		t.Errorf("%d bytes", len(got))
	}
}

func TestMissingLogIsNoError(t *testing.T) {
	l, c := newLogs(t, nil)
	if got := tail(t, l, c); got != "" {
		t.Errorf("tail of a missing file = %q, want nothing", got)
	}
	c.LogPath = ""
	for _, l := range []Logs{l, {}, {Root: l.Root}} {
		if got := tail(t, l, c); got != "" {
			t.Errorf("tail without a path = %q, want nothing", got)
		}
	}
	c.Container = ""
	if got := tail(t, l, c); got != "" {
		t.Errorf("tail without a container = %q, want nothing", got)
	}
}

// tail does not follow links, does not block on a FIFO, and does not read other directories.
func TestP10_TailReadsOnlyRegularFilesBelowTheRoot(t *testing.T) {
	outside := filepath.Join(t.TempDir(), "shadow")
	must(t, os.WriteFile(outside, []byte(line(1, "secret")), 0o644))
	for name, create := range map[string]func(path string) error{
		"a link":          func(path string) error { return os.Symlink(outside, path) },
		"a relative link": func(path string) error { return os.Symlink("../../../../../../"+outside, path) },
		"a link to another pod's log": func(path string) error {
			victim := filepath.Join(path, "../../../team_victim_u2/app/0.log")
			if err := os.MkdirAll(filepath.Dir(victim), 0o755); err != nil {
				return err
			}
			return errors.Join(os.WriteFile(victim, []byte(line(1, "secret")), 0o644),
				os.Symlink("../../team_victim_u2/app/0.log", path))
		},
		"a FIFO":      func(path string) error { return unix.Mkfifo(path, 0o644) },
		"a directory": func(path string) error { return os.Mkdir(path, 0o755) },
		"a link to a directory": func(path string) error {
			if err := os.Remove(filepath.Dir(path)); err != nil {
				return err
			}
			if err := os.WriteFile(filepath.Join(filepath.Dir(outside), "0.log"), []byte(line(1, "secret")),
				0o644); err != nil {
				return err
			}
			return os.Symlink(filepath.Dir(outside), filepath.Dir(path))
		},
	} {
		l, c := newLogs(t, nil)
		must(t, create(filepath.Join(l.Root, "team_web-0_u1", "app", "0.log")))
		for _, path := range []string{c.LogPath, ""} {
			c.LogPath = path
			if got, _ := l.tail(cid, c); len(got) != 0 {
				t.Errorf("%s: tail = %q, want nothing", name, got)
			}
		}
	}
	l, c := newLogs(t, nil)
	for _, path := range []string{"/../../" + outside, "/../" + filepath.Base(filepath.Dir(outside)) + "/shadow",
		"//" + outside, "/x\x00y", "/", "/.", "/.."} {
		c.LogPath = kubeletLogs + path
		if got, _ := l.tail(cid, c); len(got) != 0 {
			t.Errorf("tail of %q = %q, want nothing", path, got)
		}
	}
}

func TestPartialLinesAreJoined(t *testing.T) {
	const at = "2026-01-02T03:04:05.1Z"
	for text, want := range map[string]string{
		at + " stdout P ab\n" + at + " stderr F err\n" + at + " stdout P cd\n" + at + " stdout F ef\n" + at + " stdout F gh\n": at + " stdout abcdef\n" + at + " stderr err\n" + at + " stdout gh\n",
		at + " stdout F \n": at + " stdout \n",
		at + " stdout F\n":  at + " stdout \n",
		at + " stdout F:x tagged\ngarbage\n" + at + " stdin F x\n" + at + " stdout X x\n": at + " stdout tagged\ngarbage\n" + at + " stdin F x\n" + at + " stdout X x\n",
		at + " stdout P unfinished": at + " stdout unfinished\n",
		"\n\n":                      "",
	} {
		if got := (Logs{Lines: 100, Bytes: 10000}).join(parseCRILog([]byte(text))); string(got) != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func FuzzParseCRILog(f *testing.F) {
	f.Add([]byte(line(1, "a")+"2026-01-02T03:04:05Z stderr P b\nc\n"), 10, 100)
	f.Add([]byte("2026-01-02T03:04:05Z stdout"), 1, 1)
	f.Add([]byte(`{"log":"a\nb\n","stream":"stdout","time":"2026-01-02T03:04:05Z"}`), 1, 100)
	f.Add([]byte(line(1, "panic: a")+strings.Repeat(line(2, "b"), 20)), 10, 400)
	f.Fuzz(func(t *testing.T, text []byte, lines, size int) {
		if lines <= 0 || size <= 0 {
			return
		}
		before := bytes.Clone(text)
		got := Logs{Lines: lines, Bytes: size}.join(parseCRILog(text))
		if len(got) > size || bytes.Count(got, []byte("\n")) > lines || !bytes.Equal(before, text) {
			t.Fatalf("%d bytes, %d lines", len(got), bytes.Count(got, []byte("\n")))
		}
		newlines := bytes.Count(text, []byte("\n"))
		total := Logs{Lines: len(text) + 1, Bytes: 2*len(text) + 100}.join(parseCRILog(text))
		if len(total) > len(text)+1+newlines {
			t.Fatalf("%q became %q", text, total)
		}
	})
}

func TestTailKeepsTheBeginningOfALongTrace(t *testing.T) {
	for name, tc := range map[string]struct {
		first         string
		frames, width int
	}{
		"too many lines": {line(60, "fatal error: fault"), 961, 10},
		"too many bytes": {line(60, "fatal error: fault"), 3000, 900},
		"after a pause":  {line(60, "unknown words"), 961, 10},
	} {
		log := strings.Repeat(strings.Replace(line(0, "serving"), ":05.", ":00.", 1), 60) + tc.first +
			strings.Repeat(line(61, strings.Repeat("x", tc.width)), tc.frames) + line(62, "the end")
		l, c := newLogs(t, map[string]string{"0.log": log})
		got := tail(t, l, c)
		head, end, _ := strings.Cut(got, omitted)
		if !strings.Contains(head, "serving\n"+strings.Replace(tc.first, " F ", " ", 1)) || !strings.HasSuffix(end, "the end\n") {
			t.Errorf("%s: the log must contain the first line of the trace, a mark and the last line: %.900q", name, got)
		}
		if strings.Count(got, "\n") > l.Lines || len(got) > l.Bytes {
			t.Errorf("%s: %d lines and %d bytes exceed the limits", name, strings.Count(got, "\n"), len(got))
		}
		if l.Lines = 0; tail(t, l, c) != "" {
			t.Errorf("%s: a log is stored with a limit of 0 lines", name)
		}
	}
}
