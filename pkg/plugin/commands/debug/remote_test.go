// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// open opens the core of checkout, and checks that the output contains all texts.
func open(c *clustertest.Cluster, texts []string, args ...string) {
	c.Helper()
	code := c.Run(append([]string{"debug", "checkout"}, args...)...)
	output := c.Out.String() + c.Err.String()
	for _, text := range texts {
		if code != 0 || !strings.Contains(output, text) {
			c.Errorf("%v: exit code %d, no %q in:\n%s", args, code, text, output)
		}
	}
}

// openWithoutDebugger is like open, for texts of the plugin itself.
func openWithoutDebugger(c *clustertest.Cluster, texts ...string) {
	c.Helper()
	defer func(run func(context.Context, cli.Program) error) { c.Exec = run }(c.Exec)
	c.Exec = func(context.Context, cli.Program) error { return nil }
	open(c, texts)
}

// The debuggers find the program by its build ID and read the core from the server, also after the
// server has failed for some time. Nothing remains on the disk.
func TestDebugWithoutADownload(t *testing.T) {
	_, _, core := stacktest.CrashInLibrary(t)
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	t.Setenv("TMPDIR", t.TempDir())
	for debugger, args := range map[string][]string{"gdb": {"-batch", "-ex", "bt"}, "lldb": {"--batch", "-o", "bt"}} {
		t.Run(debugger, func(t *testing.T) {
			required.Programs(t, debugger)
			requests := 0
			c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
				if !strings.HasSuffix(r.URL.Path, "/dump") {
					return false
				}
				requests++
				if requests == 2 || requests == 3 {
					w.WriteHeader(http.StatusServiceUnavailable)
					return true
				}
				return false
			}
			open(c, []string{"checkout_total", "total.c:1", "main", "server.c:1"}, append([]string{"--debugger=" + debugger, "--"}, args...)...)
			if requests < 4 {
				t.Errorf("%d requests", requests)
			}
			if left, err := os.ReadDir(os.TempDir()); err != nil || len(left) > 0 {
				t.Errorf("remaining files: %v, %v", left, err)
			}
		})
	}
}

func TestGDBWithoutXMLGetsADownloadedCore(t *testing.T) {
	_, file := stacktest.ARM64(t)
	core := clustertest.Read(t, file)
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, core)
	c.InstallGDBWithoutXML()
	t.Chdir(c.Dir)
	var opened []byte
	c.Exec = func(_ context.Context, p cli.Program) (err error) {
		opened, err = os.ReadFile(p.Args[len(p.Args)-1])
		return err
	}
	open(c, []string{"the whole core must be downloaded, because this gdb does not support XML"})
	if !bytes.Equal(opened, core) {
		t.Errorf("gdb opened a file with %d bytes, want the core with %d", len(opened), len(core))
	}
}

func TestDebuggersOnWindowsGetADownloadedCore(t *testing.T) {
	_, file := stacktest.ARM64(t)
	core := clustertest.Read(t, file)
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, core)
	c.System = "windows"
	c.InstallOnly("gdb", "lldb")
	t.Chdir(c.Dir)
	for _, debugger := range []string{"gdb", "lldb"} {
		var opened []byte
		c.Exec = func(_ context.Context, p cli.Program) (err error) {
			opened, err = os.ReadFile(p.Args[len(p.Args)-1])
			return err
		}
		open(c, []string{"the whole core must be downloaded, because debuggers on Windows"}, "--debugger="+debugger)
		if !bytes.Equal(opened, core) {
			t.Errorf("%s opened a file with %d bytes, want the core with %d", debugger, len(opened), len(core))
		}
	}
}

func TestGDBOfAnotherSystemOpensTheCore(t *testing.T) {
	_, _, core := stacktest.CrashInLibrary(t)
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	c.InstallGDBOfAnotherSystem()
	for _, flag := range []string{"--download=false", "--dir=" + c.Dir} {
		open(c, []string{"checkout_total (p=0x0)", "server.c:1"}, flag, "--", "-batch", "-ex", "bt")
	}
}

func TestDebugFindsALibraryThatWasLoadedThroughALink(t *testing.T) {
	library := stacktest.Compile(t, "openblas.c", "void multiply(int *p) { *p = 42; }", "-g", "-fPIC", "-shared")
	link := filepath.Join(t.TempDir(), "libcblas.so.3")
	required.NoError(t, os.Symlink(library, link))
	core, _ := stacktest.Crash(t, stacktest.Compile(t, "server.c", "void multiply(int *p); int main(void) { multiply(0); }", link))
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	for _, flag := range []string{"--download=false", "--dir=" + c.Dir} {
		open(c, []string{"multiply (p=0x0)"}, flag, "--", "-batch", "-ex", "bt")
	}
}

func TestDebugNamesMissingFiles(t *testing.T) {
	program, _, core := stacktest.CrashInLibrary(t)
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	moved := filepath.Join(t.TempDir(), "moved")
	if err := os.Rename(program, moved); err != nil {
		t.Fatal(err)
	}
	openWithoutDebugger(c, "warning: no file for "+program+" (build ID ", "--executable")
	open(c, []string{"checkout_total (p=0x0) at "}, "--executable="+moved, "--", "-batch", "-ex", "bt")
}

// The program and its library exist only on the server, which got them during the crash.
func TestDebugWithFilesFromTheServer(t *testing.T) {
	program, library, core := stacktest.CrashInLibrary(t)
	id := dumpfiles.BuildID(program)
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	d := c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	files := map[string][]byte{}
	for _, path := range []string{program, library} {
		files[dumpfiles.BuildID(path)] = clustertest.Read(t, path)
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	stack := []string{"checkout_total", "total.c:1", "main", "server.c:1"}
	bt := []string{"--", "-batch", "-ex", "bt"}
	openWithoutDebugger(c, "warning: no file for "+program)
	if lines := strings.Split(c.Err.String(), "warning: "); !strings.Contains(lines[1], "specify the program with --executable") {
		t.Errorf("the first warning must say how to get the program: %s", &c.Err)
	}
	if output := c.Err.String(); strings.Contains(output, "failed") {
		t.Errorf("earlier version of the server: %s", output)
	}
	c.Locked(func() { c.Modules = map[string][]byte{} })
	openWithoutDebugger(c, "warning: no file for "+program, "coredump.example.io/store-modules=enabled")

	c.Locked(func() { c.Modules = files })
	open(c, append(stack, "Downloading", "100%"), bt...)
	if strings.Contains(c.Err.String(), "no file for "+program) {
		t.Errorf("debug reports no file for %s, although the server has it:\n%s", program, c.Err.String())
	}
	// Another library on this machine has the same path.
	stacktest.Run(t, "sh", "-c", "sed s/checkout_total/wrong/ "+library+".c | gcc -g -fPIC -shared -x c - -o "+library)
	open(c, stack, append([]string{"--dir=" + c.Dir}, bt...)...)
	t.Run("lldb", func(t *testing.T) {
		required.Programs(t, "lldb")
		open(c, stack, "--debugger=lldb", "--", "--batch", "-o", "bt")
		open(c, stack, "--debugger=lldb", "--dir="+c.Dir, "--", "--batch", "-o", "bt")
	})
	t.Run("delve", func(t *testing.T) {
		required.Programs(t, "dlv")
		defer func() { c.Exec = cli.New().Exec }()
		c.Exec = func(_ context.Context, p cli.Program) error {
			if content, err := os.ReadFile(p.Args[len(p.Args)-2]); err != nil || !bytes.Equal(content, files[id]) {
				t.Errorf("%q: not the executable, %v", p.Args, err)
			}
			return nil
		}
		into := filepath.Join(c.Dir, "delve")
		c.Expect(2, []string{"delve requires the executable"}, "debug", "checkout", "--debugger=delve", "--dir="+into)
		if _, err := os.Stat(into); err == nil {
			t.Error("the core was downloaded before the error")
		}
		d.Status.Summary = &v1alpha1.CrashSummary{BuildID: id}
		c.Expect(0, nil, "debug", "checkout", "--debugger=delve", "--dir="+into)
	})
	for _, dir := range []string{os.TempDir(), os.Getenv("DEBUGINFOD_CACHE_PATH")} {
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("remaining files: %v, %v", left, err)
		}
	}

	t.Run("without a debugger, nothing is downloaded", func(t *testing.T) {
		t.Setenv("PATH", t.TempDir())
		c.Expect(1, []string{"gdb is not installed"}, "debug", "checkout")
		if output := c.Err.String(); strings.Contains(output, "Downloading") {
			t.Errorf("debug printed %q, want no download without a debugger", output)
		}
	})

	c.Locked(func() {
		for id := range files {
			files[id] = []byte("ELF") // has no build ID
		}
	})
	openWithoutDebugger(c, "warning: no file for "+program, "another build ID")
}
