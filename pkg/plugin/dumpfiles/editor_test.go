// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/commands/download"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/editor"
	"example.io/coredump/test/required"
)

const repository = "../../.."

// shop is a C++ program that has crashed in its library.
type shop struct {
	*clustertest.Cluster
	// workspace has the sources and the debug file of the library. The store has stripped files.
	workspace, library string
}

var inTotal = editor.Place{Function: "checkout_total", File: "total.cc", Source: "*sum = ", Variable: "items", Value: "1042"}

// crashShop stores the core and the programs. Another build of the library then takes its path.
func crashShop(t *testing.T) *shop {
	t.Helper()
	s := &shop{Cluster: newCluster(t), workspace: t.TempDir()}
	image := t.TempDir()
	s.library = filepath.Join(image, "libtotal.so.1.0")
	required.Programs(t, "g++", "objcopy")
	stacktest.Run(t, "sh", "-ec", `cd "$0"
		printf '#include <string>\nvoid checkout_total(int *sum, int items, const std::string &id) {\n*sum = items;\n}' >total.cc
		printf '#include <string>\nvoid checkout_total(int *, int, const std::string &);
			int main() { checkout_total(0, 1042, "A-7"); }' >server.cc
		g++ -g -ffile-prefix-map="$0"=/src -fPIC -shared -Wl,-soname,libtotal.so.1 -o "$2" total.cc
		objcopy --only-keep-debug "$2" total.debug
		objcopy --strip-all "$2"
		ln -s "$2" "$1/libtotal.so.1"
		g++ -o "$1/server" server.cc "$2" -Wl,-rpath,"$1"`, s.workspace, image, s.library)
	program := filepath.Join(image, "server")
	core, _ := stacktest.Crash(t, program)
	s.Dump("checkout", time.Hour, clustertest.Read(t, core))
	for _, file := range []string{program, s.library} {
		s.Modules[dumpfiles.BuildID(file)] = clustertest.Read(t, file)
	}
	other := stacktest.Compile(t, "other.c", `void false_function(void) { asm(".skip 4096, 0x90"); }`, "-g", "-fPIC", "-shared")
	required.NoError(t, errors.Join(os.Remove(program), os.Rename(other, s.library)))
	return s
}

// newCluster returns a cluster that stores programs, for a user without debuginfod servers.
func newCluster(t *testing.T) *clustertest.Cluster {
	t.Setenv("DEBUGINFOD_URLS", "")
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	c := clustertest.New(t, download.Command)
	c.Modules = map[string][]byte{}
	return c
}

// withPrograms downloads the core of checkout with its programs, and returns its path.
func withPrograms(c *clustertest.Cluster, texts []string, args ...string) string {
	c.Helper()
	c.Expect(0, texts, append([]string{"download", "checkout", "--with-programs", "-o", c.Dir}, args...)...)
	return strings.TrimSpace(c.Out.String())
}

// runPrinted runs the printed command with further arguments in a shell, and returns its output.
func runPrinted(c *clustertest.Cluster, args string) string {
	c.Helper()
	required.Programs(c, "gdb")
	_, command, _ := strings.Cut(c.Err.String(), "To open them, run ")
	cmd := exec.CommandContext(c.Context(), "sh", "-c", strings.TrimSpace(command)+" -batch "+args)
	cmd.Dir = c.TempDir()
	out, _ := cmd.CombinedOutput()
	return string(out)
}

func TestDownloadOpensInAnEditor(t *testing.T) {
	s := crashShop(t)
	s.Dir = filepath.Join(s.Dir, `Bob's "cores" for $USER`)
	core := withPrograms(s.Cluster, nil, "--symbol-path="+s.workspace)
	if out := runPrinted(s.Cluster, "-ex bt"); !strings.Contains(out, "items=1042") || !strings.Contains(out, "total.cc:3") {
		t.Errorf("the printed command shows no line or no variable:\n%s", out)
	}
	moved := filepath.Join(t.TempDir(), "support's copy of 09:40") // gdb splits lists of directories at a colon
	stacktest.Run(t, "sh", "-ec", `mkdir "$1"; tar -cC "$0" . | tar -xC "$1"; rm -r "$0" "$2/total.debug"`, s.Dir, moved, s.workspace)
	core = filepath.Join(moved, filepath.Base(core))
	e := editor.Editor{Repository: repository, Workspace: s.workspace}
	t.Run(editor.LLDB, func(t *testing.T) { e.Expect(t, editor.LLDB, core, inTotal) })
	t.Run(editor.GDB, func(t *testing.T) {
		text := inTotal
		text.Variable = "id"
		text.Value = "A-7" // needs the printers of libstdc++
		e.Expect(t, editor.GDB, core, text)
	})
}

func TestDownloadOpensInAGDBOfAnotherSystem(t *testing.T) {
	s := crashShop(t)
	s.InstallGDBOfAnotherSystem()
	core := withPrograms(s.Cluster, nil, "--symbol-path="+s.workspace)
	if out := runPrinted(s.Cluster, "-ex bt"); !strings.Contains(out, "total.cc:3") {
		t.Errorf("the printed command shows no line, want total.cc:3:\n%s", out)
	}
	editor.Editor{Repository: repository, Workspace: s.workspace}.Expect(t, editor.GDB, core, inTotal)
}

func TestDownloadOfGoOpensInAnEditor(t *testing.T) {
	required.Programs(t, "dlv")
	t.Setenv("GOFLAGS", "")
	c := newCluster(t)
	workspace := t.TempDir()
	program := filepath.Join(t.TempDir(), "server")
	stacktest.Run(t, "sh", "-ec", `cd "$0"; echo 'module example.com/shop' >go.mod
		printf 'package main\nfunc total(sum *int, items int) {\n*sum = items\n}\nfunc main() { total(nil, 1042) }' >main.go
		go build -trimpath -gcflags='-N -l' -o "$1"`, workspace, program)
	file, _ := stacktest.Crash(t, program)
	c.Dump("checkout", time.Hour, clustertest.Read(t, file))
	c.Modules[dumpfiles.BuildID(program)] = clustertest.Read(t, program)
	required.NoError(t, os.Remove(program))
	e := editor.Editor{Repository: repository, Workspace: workspace, BuildPath: "example.com/shop"}
	e.Expect(t, editor.Go, withPrograms(c, nil), editor.Place{Function: "main.total", File: "main.go", Source: "*sum = ", Variable: "items", Value: "1042"})
}

func TestMinimalDownloadWithProgramsHasTheStacks(t *testing.T) {
	s := crashShop(t)
	withPrograms(s.Cluster, []string{".minimal.core.files/executable"}, "--minimal")
	forbidCores(s.Cluster)
	link := filepath.Join(t.TempDir(), "link")
	required.NoError(t, errors.Join(os.Mkdir(s.workspace+"/src", 0o700), os.Symlink(s.workspace+"/src", link)))
	t.Chdir(link)
	withPrograms(s.Cluster, nil, "--minimal", "--symbol-path=../total.debug")
	if out := runPrinted(s.Cluster, "-ex bt"); !strings.Contains(out, "total.cc:3") || !strings.Contains(out, " in main ") {
		t.Errorf("the printed command shows no stack from main to total.cc:\n%s", out)
	}
}

func TestDownloadNamesFilesThatDoNotFit(t *testing.T) {
	program, library, core := stacktest.CrashInLibrary(t)
	stacktest.Run(t, "strip", library)
	c := newCluster(t)
	c.Dump("checkout", time.Hour, clustertest.Read(t, core)).Status.Summary = &v1alpha1.CrashSummary{
		BuildID: dumpfiles.BuildID(program), TID: 1, Frames: []v1alpha1.CrashFrame{{Function: "checkout_total", Address: "0x1000", Module: library}},
	}
	script := filepath.Join(t.TempDir(), "start.sh")
	required.NoError(t, os.WriteFile(script, []byte("#!/bin/sh\n"), 0o700))
	for flag, want := range map[string]string{
		"--executable=" + program:  library + " has no debug information. For lines and variables, add --symbol-path",
		"--executable=" + library:  "is not the executable that crashed",
		"--executable=" + script:   "(build ID none instead of " + dumpfiles.BuildID(program),
		"--symbol-path=" + program: "--symbol-path has none for its build ID " + dumpfiles.BuildID(library),
	} {
		withPrograms(c, []string{want}, flag)
	}
}

func TestSavedDebugInformationHasTheBuildIDAndItsSharedPart(t *testing.T) {
	required.Programs(t, "dwz", "objcopy")
	program, library, core := stacktest.CrashInLibrary(t)
	c := newCluster(t)
	c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	symbols := t.TempDir()
	byID := func(file string) string {
		id := dumpfiles.BuildID(file)
		return filepath.Join(".build-id", id[:2], id[2:]+".debug")
	}
	// The name for the program has a file of another build.
	stacktest.Run(t, "sh", "-ec", `cd "$0"; objcopy --only-keep-debug "$2" total.debug; cp total.debug copy
		dwz -m shared.debug total.debug copy; rm copy; install -D total.debug "$3"; strip "$1" "$2"`,
		symbols, program, library, byID(program))
	saved := filepath.Join(withPrograms(c, nil, "--symbol-path="+symbols)+".files", "sysroot/usr/lib/debug")
	for file, want := range map[string]bool{library: true, symbols + "/shared.debug": true, program: false} {
		if got := dumpfiles.IsRegular(filepath.Join(saved, byID(file))); got != want {
			t.Errorf("download saved debug information for %s: %t, want %t", file, got, want)
		}
	}
}

func TestLLDBLoadsNoOtherFileForAMissingLibrary(t *testing.T) {
	s := crashShop(t)
	for id, content := range s.Modules {
		if !strings.Contains(string(content), "__libc_start_main") {
			delete(s.Modules, id)
		}
	}
	files := withPrograms(s.Cluster, []string{"warning: no file for " + s.library}) + ".files"
	out := stacktest.Run(t, "lldb", "--no-lldbinit", "--batch", "-O", "platform select --sysroot "+files+"/sysroot remote-linux",
		"--core", strings.TrimSuffix(files, ".files"), files+"/executable", "-o", "bt")
	if !strings.Contains(out, "frame #0") || strings.Contains(out, "false_function") {
		t.Errorf("lldb must show a frame, but no function of another build:\n%s", out)
	}
}

// gdb trusts the scripts below its debug-file-directory, and a library can contain a script.
func TestDebuggersRunNoScriptOfTheProcess(t *testing.T) {
	c := newCluster(t)
	workspace := t.TempDir()
	ran := filepath.Join(workspace, "ran")
	source := `asm(".pushsection .debug_gdb_scripts, \"MS\", @progbits, 1\n.byte 4\n.ascii \"script\\n\"\n"
		".asciz \"open('` + ran + `', 'w')\"\n.popsection");
		int total(int *sum, int items) { return *sum = items; }
		int main(void) { return total(0, 1042); }`
	required.NoError(t, os.WriteFile(filepath.Join(workspace, "server.c"), []byte(source), 0o600))
	program := filepath.Join(workspace, "server")
	stacktest.Run(t, "gcc", "-g", "-ffile-prefix-map="+workspace+"=/src", "-o", program, program+".c")
	file, _ := stacktest.Crash(t, program)
	stacktest.Run(t, "sh", "-ec", `objcopy --only-keep-debug $0 $0.debug; objcopy --strip-all $0`, program)
	c.Dump("checkout", time.Hour, clustertest.Read(t, file))
	core := withPrograms(c, nil, "--symbol-path="+program+".debug")
	const trustAll = "-iex 'set auto-load safe-path /'"
	runPrinted(c, trustAll)
	e := editor.Editor{Repository: repository, Workspace: workspace, Wrapper: []string{"sh", "-c", `exec "$0" "$@" ` + trustAll}}
	e.Expect(t, editor.GDB, core, editor.Place{Function: "total", File: "server.c", Source: "*sum = ", Variable: "items", Value: "1042"})
	if dumpfiles.IsRegular(ran) {
		t.Fatal("gdb ran the script of the program")
	}
	if out := runPrinted(c, trustAll+" -iex 'set auto-load python-scripts on'"); !dumpfiles.IsRegular(ran) {
		t.Errorf("the script does not even run with auto-load, so this test proves nothing:\n%s", out)
	}
}
