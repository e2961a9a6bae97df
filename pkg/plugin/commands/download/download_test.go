// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/storage"
)

func TestDownload(t *testing.T) {
	c := clustertest.New(t, Command)
	content := bytes.Repeat([]byte("the quick brown fox "), 20_000)
	d := c.Dump("checkout", time.Hour, content)
	c.Dump("checkout", 2*time.Hour, content[:1000])
	name := "app-server-" + d.Name[strings.LastIndexByte(d.Name, '.')+1:] + ".core"
	c.Expect(0, []string{filepath.Join(c.Dir, name) + "\n", "100%"}, "download", "checkout", "-o", c.Dir)
	if got, err := os.ReadFile(filepath.Join(c.Dir, name)); err != nil || !bytes.Equal(got, content) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	c.Expect(0, nil, "download", "checkout", "--latest=0", "-o", filepath.Join(c.Dir, "new"))
	if entries, err := os.ReadDir(filepath.Join(c.Dir, "new")); err != nil || len(entries) != 2 {
		t.Errorf("download --latest=0 wrote %v, %v; want 2 files", entries, err)
	}
	c.Expect(0, nil, "download", d.Name, "--keep-compressed", "-o", filepath.Join(c.Dir, "compressed"))
	if got, err := os.ReadFile(filepath.Join(c.Dir, "compressed", name+".zst")); err != nil ||
		!bytes.Equal(got, c.Bodies[d.Name]) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if code := c.Run("download", d.Name, "-o", "-"); code != 0 || !bytes.Equal(c.Out.Bytes(), content) {
		t.Errorf("%d, %d bytes: %s", code, c.Out.Len(), c.Err.String())
	}
	c.Expect(2, []string{"2 match"}, "download", "checkout", "--latest=0", "-o", "-")
	c.Expect(2, []string{`several dumps as POD.CONTAINER.ID, not "checkout"`}, "download", d.Name, "checkout")
	c.Expect(2, []string{"--output must be a directory"}, "download", "checkout", "-o", "")
	c.Expect(4, []string{"of container other"}, "download", "checkout", "-c", "other", "-o", c.Dir)
	c.Expect(4, []string{"with UID other"}, "download", "checkout", "--uid", "other", "-o", c.Dir)
	c.Expect(2, []string{"is the name of a dump"}, "download", d.Name, "-c", "app", "-o", c.Dir)
	c.TerminalWidth = 80
	c.Expect(2, []string{"is a terminal"}, "download", d.Name, "-o", "-")
}

func TestInterruptedDownload(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, clustertest.Noise(32<<20))
	ctx, cancel := context.WithCancel(t.Context())
	pieces := 0
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/dump") {
			if pieces++; pieces == 20 { // more have been received than fit into memory
				cancel()
			}
		}
		return false
	}
	code := c.RunIn(ctx, "download", d.Name, "-o", c.Dir)
	if got := c.Err.String(); code != 130 ||
		!strings.HasSuffix(got, "\nInterrupted. Run the same command again to resume.\n") ||
		strings.Contains(got, "error") {
		t.Errorf("exit code %d:\n%s", code, got)
	}
	c.Locked(func() { c.Serve = nil })
	c.Expect(0, []string{"resumed"}, "download", d.Name, "-o", c.Dir)
}

// The server reports a damaged object, and one in an archive. It is not requested again.
func TestErrorsOfTheStoreEndADownload(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, make([]byte, 100_000))
	for _, test := range []struct {
		err  *storage.Error
		code int
		want string
	}{
		{&storage.Error{Kind: storage.ErrCorrupt, Err: errors.New("it has 1 bytes")}, 6, "it has 1 bytes\nThe download was deleted"},
		{&storage.Error{Kind: storage.ErrArchived}, 1, "x.core.zst is archived; an administrator must restore it"},
	} {
		test.err.Op = "read"
		test.err.Key = "shop/checkout/app/x.core.zst"
		requests := 0
		c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.HasSuffix(r.URL.Path, "/dump") {
				return false
			}
			if requests++; requests > 1 {
				http.NotFound(w, r) // ends the download
				return true
			}
			clustertest.Refuse(w, apistatus.FromError(r.Context(), test.err, v1alpha1.Resource("coredumps"), d.Name))
			return true
		}
		c.Expect(test.code, []string{test.want}, "download", d.Name, "-o", c.Dir)
		if requests != 1 || len(c.Files()) > 0 {
			t.Errorf("%d requests; files are left: %v", requests, c.Files())
		}
	}
}

func TestDownloadProgressFitsTheTerminal(t *testing.T) {
	c := clustertest.New(t, Command)
	c.TerminalWidth = 50
	d := c.Dump("checkout", time.Hour, make([]byte, 100_000))
	c.Expect(0, []string{"100%"}, "download", d.Name, "-o", c.Dir)
	_, lines, _ := strings.Cut(c.Err.String(), "\n")
	lines, _, _ = strings.Cut(lines, "To open it")
	for line := range strings.FieldsFuncSeq(lines, func(r rune) bool { return r == '\r' || r == '\n' }) {
		if len(line) >= c.TerminalWidth {
			t.Errorf("%q has %d columns", line, len(line))
		}
	}
}

func TestDownloadWaitsForTheCore(t *testing.T) {
	for _, test := range []struct {
		name    string
		then    v1alpha1.CoreStatus
		timeout string
		code    int
		want    string
	}{
		{"uploaded", v1alpha1.CoreStatus{State: v1alpha1.CoreStored}, "1m", 0, "100%"},
		{"missing", clustertest.Limited, "1m", 4, "has no core: the workload reached its hourly limit"},
		{"timeout", clustertest.Pending, "20ms", 4, " is not uploaded yet (50.0Gi)\n"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			c.Dump("checkout", time.Hour, []byte("an earlier crash"))
			crash := c.Crash("checkout", time.Minute, clustertest.Pending)
			c.Dump("checkout", time.Minute, []byte("core"))
			uploaded := c.Dumps
			c.Dumps = uploaded[:1]
			requests := 0
			c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
				if strings.HasSuffix(r.URL.Path, "/podcrashes/"+crash.Name) {
					requests++
				}
				if requests == 2 {
					crash.Status.Core = test.then
					if test.then.State == v1alpha1.CoreStored {
						c.Dumps = uploaded
					}
				}
				return false
			}
			c.Expect(test.code, []string{"waiting for the core of " + crash.Name + " (50.0Gi)\n", test.want},
				"download", "checkout", "--wait", "--wait-timeout="+test.timeout, "-o", c.Dir)
			if test.code == 0 {
				files := c.Files()
				if len(files) != 1 {
					t.Fatalf("files: %v", files)
				}
				if got, err := os.ReadFile(filepath.Join(c.Dir, files[0])); err != nil || string(got) != "core" {
					t.Errorf("downloaded %q, %v", got, err)
				}
			}
		})
	}
}

func TestMinimalDownloadContainsTheStacks(t *testing.T) {
	program, _, core := stacktest.CrashInLibrary(t)
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	c.Expect(0, []string{"can contain secrets"}, "download", "checkout", "--minimal", "-o", c.Dir)
	file := strings.TrimSpace(c.Out.String())
	out, err := exec.Command("gdb", "-nx", "-batch", "-iex", "set debuginfod enabled off", "-ex", "bt", program, file).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "checkout_total (p=0x0) at ") {
		t.Errorf("gdb: %v; want a stack with checkout_total, its argument and its line:\n%s", err, out)
	}
	if info, err := os.Stat(file); err != nil || info.Size() >= d.Status.Size || info.Mode() != 0o600 {
		t.Errorf("Stat(minimal core) = %v, %v; want mode 0600 and less than %d bytes", info, err, d.Status.Size)
	}
	c.Expect(1, []string{"file exists"}, "download", "checkout", "--minimal", "-o", c.Dir)
}

func TestDownloadSaysThatACoreIsCutOrNotExact(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	d.Status.Truncated = true
	d.Status.Snapshot = &v1alpha1.SnapshotStatus{AfterStacksMilliseconds: 40}
	for _, output := range []string{c.Dir, "-"} {
		c.Expect(0, []string{"a part of the memory is missing", "The core is from 40ms after", "The core is not exact"}, "download", "checkout", "-o", output)
	}
	if c.Out.String() != "core" {
		t.Errorf("standard output must contain only the core: %q", &c.Out)
	}
}

func TestWaitWithoutARecordNamesModeFile(t *testing.T) {
	const sentence = "If the nodes use mode file, a core can appear only after its upload."
	c := clustertest.New(t, Command)
	for _, wait := range []bool{true, false} {
		c.Expect(4, []string{"has no core dumps"}, "download", "-l", "app=web", "-o", c.Dir, "--wait="+strconv.FormatBool(wait))
		if got := strings.Contains(c.Err.String(), sentence); got != wait {
			t.Errorf("with --wait=%t, download printed %q; want %q only with --wait", wait, &c.Err, sentence)
		}
	}
}

func TestOutputCanBeBelowTheHomeDirectory(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(c.Dir)
	c.Expect(0, []string{home + "/cores/app-server-"}, "download", "checkout", "--output=~/cores")
	if got := clustertest.Read(t, strings.TrimSpace(c.Out.String())); string(got) != "core" || len(c.Files()) > 0 {
		t.Errorf("download saved %q, and left %q in the working directory; want only the core", got, c.Files())
	}
}
