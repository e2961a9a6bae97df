// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/seekable"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// compressible returns a core of n bytes. Only a part of it is compressible, so that the frames
// have different sizes.
func compressible(n int) []byte {
	b := make([]byte, n)
	copy(b[n/3:n/2], random(n/2-n/3))
	return b
}

func withCodec(name string) func(*v1alpha1.CoreDump) {
	return func(d *v1alpha1.CoreDump) { d.Status.Codec = name }
}

func TestRangesOfDownloadsWithKnownLength(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.crashContext = newContext(t, "line\n")
	core := compressible(2*seekable.FrameSize + 123)
	z := f.put("shop", "web-0", "app", 1, core)
	plain := f.put("shop", "web-1", "app", 1, core, withCodec(""))
	gz := f.put("shop", "web-2", "app", 1, compressible(17<<20), withCodec("gz"))
	f.put("shop", "web-0", "app", 2, core)
	for _, path := range []string{
		shopDumps + "/" + z.Name() + "/dump",
		shopDumps + "/" + z.Name() + "/dump?format=tar.zst",
		shopDumps + "/" + z.Name() + "/dump?format=tar",
		shopDumps + "/" + z.Name() + "/dump?format=core",
		shopDumps + "/" + z.Name() + "/dump?format=core.zst",
		shopDumps + "/" + plain.Name() + "/dump?format=core",
		shopDumps + "/" + plain.Name() + "/proxy?format=tar",
		shopDumps + "/" + gz.Name() + "/dump?format=tar.gz",
		shopPods + "/web-0/dump?format=tar.zst",
		shopPods + "/web-0/proxy?format=tar",
		shopPods + "/web-1/dump?format=core",
	} {
		code, h, whole := f.try("admin", "GET", path)
		etag := h.Get("ETag")
		if code != 200 || h.Get("Content-Length") != strconv.Itoa(len(whole)) || h.Get("Accept-Ranges") != "bytes" ||
			len(etag) < 10 || etag[0] != '"' {
			t.Fatalf("%s: %d %v, %d bytes", path, code, h, len(whole))
		}
		if code, head, data := f.try("admin", "HEAD", path); code != 200 || len(data) != 0 ||
			head.Get("ETag") != etag || head.Get("Content-Length") != h.Get("Content-Length") ||
			head.Get("Accept-Ranges") != "bytes" {
			t.Errorf("HEAD %s: %d %v", path, code, head)
		}
		n := len(whole)
		for _, r := range [][2]int{{0, 1}, {0, n}, {n - 1, n}, {n / 3, n/3 + 100_000}, {1, n / 2}, {n - 600, n}} {
			code, h, got := f.try("admin", "GET", path, "Range", fmt.Sprintf("bytes=%d-%d", r[0], r[1]-1), "If-Match",
				etag)
			if code != 206 || !bytes.Equal(got, whole[r[0]:r[1]]) ||
				h.Get("Content-Range") != fmt.Sprintf("bytes %d-%d/%d", r[0], r[1]-1, n) || h.Get("ETag") != etag {
				t.Errorf("%s %v: %d %v, %d bytes", path, r, code, h, len(got))
			}
		}
		if code, h, got := f.try("admin", "GET", path, "Range", "bytes=-100"); code != 206 ||
			!bytes.Equal(got, whole[n-100:]) {
			t.Errorf("%s, last 100 bytes: %d %v", path, code, h)
		}
		for _, test := range []struct {
			name   string
			header []string
			code   int
			bytes  int
		}{
			{"If-Range matches", []string{"Range", "bytes=5-", "If-Range", etag}, 206, n - 5},
			{"If-Range does not match", []string{"Range", "bytes=5-", "If-Range", `"other"`}, 200, n},
			{"If-None-Match", []string{"If-None-Match", etag}, 304, 0},
			{"If-None-Match does not match", []string{"If-None-Match", `"other"`}, 200, n},
			{"two ranges", []string{"Range", "bytes=0-1,3-4"}, 200, n},
		} {
			if code, h, got := f.try("admin", "GET", path, test.header...); code != test.code ||
				len(got) != test.bytes || h.Get("ETag") != etag {
				t.Errorf("%s, %s: %d, %d bytes", path, test.name, code, len(got))
			}
		}
		for code, header := range map[int][]string{412: {"If-Match", `"other"`},
			416: {"Range", fmt.Sprintf("bytes=%d-", n)}} {
			got, h, data := f.try("admin", "GET", path, header...)
			var s metav1.Status
			if err := json.Unmarshal(data, &s); err != nil || got != code || int(s.Code) != code || s.Message == "" {
				t.Errorf("GET %s with %v = %d %s, want a Status with the code %d and a message", path, header, got, data, code)
			}
			if want := fmt.Sprintf("bytes */%d", n); code == 416 && h.Get("Content-Range") != want {
				t.Errorf("%s: Content-Range %q, want %q", path, h.Get("Content-Range"), want)
			}
		}
	}
}

// The next version of the server can compress the same dump differently.
func TestDownloadsCompressedOnTheFlyHaveNoRanges(t *testing.T) {
	t.Parallel()
	f := start(t)
	k := f.put("shop", "web-0", "app", 1, compressible(17<<20))
	path := shopDumps + "/" + k.Name() + "/dump"
	code, h, data := f.try("admin", "GET", path, "Range", "bytes=5-")
	if code != 200 || h.Get("ETag") != "" || h.Get("Accept-Ranges") != "none" || h.Get("Content-Length") != "" ||
		len(data) < 1000 {
		t.Errorf("GET = %d %v with %d bytes, want 200 with the whole core, and no ETag, ranges or length",
			code, h, len(data))
	}
	if code, h, _ := f.try("admin", "HEAD", path); code != 200 || h.Get("ETag") != "" {
		t.Errorf("HEAD: %d %v", code, h)
	}
	if code, _, _ := f.try("admin", "GET", path, "If-Match", `"a"`); code != 412 {
		t.Errorf("If-Match: %d", code)
	}
}

func TestDownloadOfASingleCore(t *testing.T) {
	required.Programs(t, "zstd")
	t.Parallel()
	f := start(t)
	core := compressible(3 << 20)
	z := f.put("shop", "web-0", "app", 1, core)
	gz := f.put("shop", "web-1", "app", 1, core, withCodec("gz"))
	f.put("shop", "web-2", "app", 1, core)
	f.put("shop", "web-2", "app", 2, core)
	code, h, got := f.try("admin", "GET", shopDumps+"/"+z.Name()+"/dump?format=core")
	if code != 200 || !bytes.Equal(got, core) || h.Get("Content-Type") != "application/octet-stream" ||
		!strings.Contains(h.Get("Content-Disposition"), z.Name()+".core\"") {
		t.Errorf("core: %d %v, %d bytes", code, h, len(got))
	}
	code, h, got = f.try("admin", "GET", shopDumps+"/"+z.Name()+"/dump?format=core.zst")
	if code != 200 || h.Get("Content-Type") != "application/zstd" ||
		!strings.Contains(h.Get("Content-Disposition"), z.Name()+".core.zst\"") {
		t.Errorf("core.zst: %d %v", code, h)
	}
	cmd := exec.CommandContext(t.Context(), "zstd", "-dc")
	cmd.Stdin = bytes.NewReader(got)
	if out, err := cmd.Output(); err != nil || !bytes.Equal(out, core) {
		t.Errorf("zstd: %v, %d bytes", err, len(out))
	}
	code, h, got = f.try("admin", "GET", shopDumps+"/"+gz.Name()+"/dump?format=core", "Range", "bytes=7-9")
	if code != 206 || !bytes.Equal(got, core[7:10]) { // the server decompresses small cores from the beginning
		t.Errorf("a range of a small gzip body: %d %v", code, h)
	}
	f.fails("admin", shopDumps+"/"+gz.Name()+"/dump?format=core.zst", 400, "core.gz", "use format core")
	f.fails("admin", shopPods+"/web-2/dump?format=core", 400, "2 are selected", "latest=1",
		"tar.zst")
	if code, _, got := f.try("admin", "GET",
		shopPods+"/web-2/dump?format=core&latest=1"); code != 200 ||
		!bytes.Equal(got, core) {
		t.Errorf("latest dump of a pod: %d, %d bytes", code, len(got))
	}
}

// Each format contains some cores as they are stored, and others recompressed.
func TestArchivesOfCoresWithDifferentCodecs(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.crashContext = newContext(t, "line\n")
	core := string(compressible(17 << 20))
	for i, codec := range []string{"", "zst", "gz"} {
		f.put("shop", "web-0", "app", i+1, []byte(core), withCodec(codec))
	}
	f.put("shop", "web-0", "app", 4, nil)
	for format, codec := range archives {
		files := f.tar("admin", shopPods+"/web-0/dump?format="+format, codec)
		for minutes := 1; minutes <= 3; minutes++ {
			if files[coreName(minutes)] != core {
				t.Errorf("%s: core %d has %d bytes", format, minutes, len(files[coreName(minutes)]))
			}
		}
		if empty, ok := files[coreName(4)]; !ok || empty != "" || len(files) != 4*5 {
			t.Errorf("%s: %d files", format, len(files))
		}
	}
}

// docs/api.md describes this.
func TestCurlResumesAnInterruptedDownload(t *testing.T) {
	t.Parallel()
	required.Programs(t, "curl")
	f := start(t)
	core := compressible(5 << 20)
	k := f.put("shop", "web-0", "app", 1, core)
	for _, format := range []string{"tar.zst", "core", "core.zst", "tar"} {
		url := f.url + shopDumps + "/" + k.Name() + "/dump?format=" + format
		_, _, whole := f.try("admin", "GET", strings.TrimPrefix(url, f.url))
		file := filepath.Join(t.TempDir(), format)
		if err := os.WriteFile(file, whole[:len(whole)/2], 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), "curl", "-sSfk", "-H", "Authorization: Bearer admin", "-C", "-",
			"-o", file, url).CombinedOutput()
		got, readErr := os.ReadFile(file)
		if err != nil || readErr != nil || !bytes.Equal(got, whole) {
			t.Errorf("%s: %v %v %s, %d bytes of %d", format, err, readErr, out, len(got), len(whole))
		}
	}
}

func TestRangesNeedFewRequestsToTheStore(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.crashContext = newContext(t, "line\n")
	k := f.put("shop", "web-0", "app", 1, compressible(5<<20))
	path := shopDumps + "/" + k.Name() + "/dump?format=tar.zst"
	count := func(key string, op storagetest.Op) (n int) {
		for _, c := range f.store.Calls() {
			if c.Key == key && c.Op == op {
				n++
			}
		}
		return n
	}
	for i := range 10 {
		if code, _, _ := f.try("admin", "GET", path, "Range",
			fmt.Sprintf("bytes=%d-%d", 2000+i*100, 2099+i*100)); code != 206 {
			t.Fatalf("GET of a range = %d, want 206", code)
		}
	}
	if n := count(k.Context(), storagetest.OpOpen); n != 1 {
		t.Errorf("the context was read %d times", n)
	}
	if opens, stats := count(k.Body(storage.CodecZstd), storagetest.OpOpen), count(k.Body(storage.CodecZstd),
		storagetest.OpStat); opens != 11 || stats != 1 {
		t.Errorf("%d open and %d stat requests for the body, want 11 and 1", opens, stats)
	}
}

func TestDownloadContinuesAfterAStoreConnectionBreaks(t *testing.T) {
	t.Parallel()
	f := start(t)
	core := random(4 << 20)
	k := f.put("shop", "web-0", "app", 1, core)
	var breaks atomic.Int32
	f.store.Cut = func(key string) (int64, error) {
		if key != k.Body(storage.CodecZstd) {
			return 0, nil
		}
		breaks.Add(1)
		return 1 << 20, &storage.Error{Op: "read", Key: key, Kind: storage.ErrUnavailable}
	}
	for _, format := range []string{"core", "core.zst", "tar.zst"} {
		before := breaks.Load()
		code, _, got := f.try("admin", "GET", shopDumps+"/"+k.Name()+"/dump?format="+format)
		if code != 200 || format == "core" && !bytes.Equal(got, core) || len(got) < len(core) ||
			breaks.Load() < before+3 {
			t.Errorf("%s: %d, %d bytes, %d breaks", format, code, len(got), breaks.Load()-before)
		}
	}
}
