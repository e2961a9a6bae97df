// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfod

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/symbols"
)

const program = `
int total;
int add(int x) { return total += x; }
int main(int argc, char **argv) { return add(argc); }
`

// build returns a stripped program, its debug file and its build ID.
func build(t *testing.T) (stripped, debug, buildID string) {
	t.Helper()
	stripped = stacktest.Compile(t, "program.c", program, "-g", "-gz", "-Wl,--build-id")
	debug = stripped + ".debug"
	stacktest.Run(t, "objcopy", "--only-keep-debug", stripped, debug)
	stacktest.Run(t, "strip", stripped)
	return stripped, debug, symbols.BuildID(stacktest.Module(t, stripped).File)
}

// withServers returns a Finder that has only a cache and servers, and no timeout.
func withServers(cache string, servers ...string) *Finder {
	return &Finder{Servers: servers, Cache: cache, waits: &Waits{}, patience: time.Hour, messages: io.Discard}
}

// find checks that f finds the debug information of the program.
func find(t *testing.T, f *Finder, buildID string) {
	t.Helper()
	t.Setenv("TMPDIR", t.TempDir())
	m, closer, err := f.Find(t.Context(), buildID)
	if err != nil {
		t.Fatal(err)
	}
	at, err := symbols.Values(m, "add")
	if err != nil {
		t.Fatal(err)
	}
	frames := symbols.Lookup(m, []uint64{at["add"]})[0]
	if len(frames) != 1 || frames[0].Function != "add" || frames[0].Line != 3 {
		t.Errorf("got %+v", frames)
	}
	if err := closer.Close(); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(os.Getenv("TMPDIR")); err != nil || len(left) > 0 {
		t.Errorf("temporary files are left: %v, %v", left, err)
	}
}

// serve returns the URL of a server for files, by path, and the paths of its requests.
func serve(t *testing.T, files map[string]string) (url string, requests *[]string) {
	t.Helper()
	requests = &[]string{}
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		*requests = append(*requests, r.URL.Path)
		if files[r.URL.Path] == "" {
			http.NotFound(w, r)
			return
		}
		http.ServeFile(w, r, files[r.URL.Path])
	}))
	server.Start()
	return server.URL, requests
}

func TestFindUsesLocalFiles(t *testing.T) {
	stripped, debug, buildID := build(t)
	find(t, &Finder{Executables: []string{"/missing", stripped, debug}}, buildID)

	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, ".build-id", buildID[:2]), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(debug, filepath.Join(dir, ".build-id", buildID[:2], buildID[2:]+".debug")); err != nil {
		t.Fatal(err)
	}
	find(t, &Finder{Directories: []string{dir}}, buildID)
}

func TestFindDownloadsOnce(t *testing.T) {
	_, debug, buildID := build(t)
	found := "/second/buildid/" + buildID + "/debuginfo"
	url, requests := serve(t, map[string]string{found: debug})
	cache := t.TempDir()
	t.Setenv("DEBUGINFOD_CACHE_PATH", cache)
	t.Setenv("DEBUGINFOD_URLS", "ima:enforcing "+url+"/first "+url+"/second/")
	for range 2 {
		find(t, FromEnvironment(&Waits{}, io.Discard), buildID)
	}
	if want := []string{"/first/buildid/" + buildID + "/debuginfo", found}; !slices.Equal(*requests, want) {
		t.Errorf("requests %q, want %q", *requests, want)
	}
	if _, err := os.Stat(filepath.Join(cache, buildID, "debuginfo")); err != nil {
		t.Error(err)
	}
}

func TestFindDownloadsExecutableWithoutDebugInformation(t *testing.T) {
	stripped, _, buildID := build(t)
	url, _ := serve(t, map[string]string{"/buildid/" + buildID + "/executable": stripped})
	m, closer, err := withServers(t.TempDir(), url).Find(t.Context(), buildID)
	if err != nil {
		t.Fatal(err)
	}
	defer closer.Close()
	if m.BuildID != buildID {
		t.Errorf("got build ID %s, want %s", m.BuildID, buildID)
	}
}

func TestFindExplainsFailures(t *testing.T) {
	stripped, debug, buildID := build(t)
	other := strings.Repeat("ab", 20)
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/buildid/" + buildID + "/debuginfo":
			w.Header().Set("Content-Length", "1000000") // the connection ends earlier
			_, _ = w.Write([]byte("\x7fELF"))
		case "/buildid/" + other + "/debuginfo":
			http.ServeFile(w, r, debug)
		default:
			http.NotFound(w, r)
		}
	}))
	server.Start()
	cache := t.TempDir()
	for _, test := range []struct {
		finder  *Finder
		buildID string
		want    string
	}{
		{&Finder{}, "../../etc", "invalid build ID"},
		{&Finder{}, "", "invalid build ID"},
		{&Finder{}, buildID, "set DEBUGINFOD_URLS"},
		{&Finder{Executables: []string{stripped}}, buildID, "is stripped"},
		{&Finder{Executables: []string{stripped}}, other, "has build ID"},
		{&Finder{Directories: []string{"/missing"}}, buildID, "no such file"},
		{withServers(cache, server.URL), buildID, "unexpected EOF"},
		{withServers(cache, server.URL), other, "has build ID"},
		{withServers(cache, server.URL), "abcd", "404 Not Found"},
	} {
		_, _, err := test.finder.Find(t.Context(), test.buildID)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got error %v, want %q", err, test.want)
		}
	}
	if left, err := filepath.Glob(filepath.Join(cache, "*", "*")); err != nil || len(left) > 0 {
		t.Errorf("incomplete files are left: %v, %v", left, err)
	}
}

// Nodes ignore compressed debug information above 16 MiB.
func TestFindDecompressesLargeDebugInformation(t *testing.T) {
	const padding = `asm(".pushsection .debug_ranges; .zero 17 << 20; .popsection");`
	for _, flag := range []string{"-gz=zlib", "-gz=zlib-gnu"} {
		file := stacktest.Compile(t, "program.c", program+padding, "-g", "-Wl,--build-id", flag)
		find(t, &Finder{Executables: []string{file}}, symbols.BuildID(stacktest.Module(t, file).File))
	}
}
