// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"debug/elf"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/required"
)

// mapped is a file of a process without a build ID. loadedAs is its name for the dynamic linker.
// The node has hashed and stored it, unless stored is empty.
type mapped struct{ path, loadedAs, stored string }

// dumpOf stores the core of a process with some files. The first is its executable.
func dumpOf(c *clustertest.Cluster, age time.Duration, files ...mapped) *v1alpha1.CoreDump {
	const base, data, step = 0x400000, 0x7000000, 0x1000
	p := corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, PID: 7, Phdr: base + 0x40, Phnum: 4, Entry: base + 0x100,
		Threads: []corefiletest.Thread{{TID: 7, PC: base + 0x100}},
	}
	memory := make([]byte, (len(files)+2)*step)
	copy(memory, corefiletest.Words(21, data+0x100)) // DT_DEBUG
	copy(memory[0x100:], corefiletest.Words(1, data+step))
	var digests []contextarchive.Digest
	for i, f := range files {
		start := uint64(base + i*0x10000)
		p.Mappings = append(p.Mappings, corefiletest.Mapping{Start: start, Size: step, Path: f.path, Exec: true})
		p.Mappings[i].Bytes = p.ImagePage(f.path, nil, data)
		entry := uint64(i+1) * step // struct link_map, and the name
		copy(memory[entry:], append(corefiletest.Words(start, data+entry+32, 0, data+entry+step), f.loadedAs...))
		if f.stored != "" {
			sum := fmt.Sprintf("%x", sha256.Sum256([]byte(f.stored)))
			c.Modules[sum] = []byte(f.stored)
			digests = append(digests, contextarchive.Digest{Executable: i == 0, Start: start, SHA256: sum})
		}
	}
	p.Mappings = append(p.Mappings, corefiletest.Mapping{Start: data, Size: uint64(len(memory)), Bytes: memory})
	d := c.Dump("checkout", age, corefiletest.Build(p))
	d.Spec.NamespaceUID = "uid-of-shop"
	c.AddContext(d, contextarchive.File{Name: contextarchive.DigestsFile, Data: contextarchive.EncodeDigests(digests)})
	return d
}

var server = mapped{path: "/app/server", stored: "program"}

// forbidCores fails the test if a command requests a part of a core.
func forbidCores(c *clustertest.Cluster) {
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasPrefix(r.URL.Query().Get("format"), "core") {
			c.Errorf("the plugin requested %s, want no further download of the core", r.URL)
		}
		return false
	}
}

func TestProgramsAreSavedUnderAllTheirNames(t *testing.T) {
	c := newCluster(t)
	c.ProgramCache = t.TempDir()
	dumpOf(c, time.Hour, mapped{path: "/bin/app", stored: "program"}, mapped{"/app/libblas.so.0", "/lib/libcblas.so.3", "blas"},
		mapped{"/usr/lib/libgone.so.1.0", "/lib/libgone.so.1", ""})
	t.Chdir(c.Dir)
	c.Expect(0, []string{"no file for /usr/lib/libgone.so.1.0"}, "download", "checkout", "--with-programs")
	name := strings.TrimSpace(c.Out.String())
	core := filepath.Join(c.Dir, name)
	paths := fmt.Sprintf("Core:       %[1]s\nExecutable: %[1]s.files/executable\nSysroot:    %[1]s.files/sysroot\n", core)
	if !strings.Contains(c.Err.String(), paths) || !slices.Equal(c.Files(), []string{name, name + ".files"}) {
		t.Errorf("download wrote %v and printed:\n%s%s\nwant the core, its files and:\n%s", c.Files(), &c.Out, &c.Err, paths)
	}
	stub := string(dumpfiles.EmptyLibrary(elf.EM_X86_64))
	want := map[string]string{
		"executable": "program", "sysroot/bin/app": "program",
		"sysroot/app/libblas.so.0": "blas", "sysroot/lib/libcblas.so.3": "blas", "sysroot/libblas.so.0": "blas",
		"sysroot/usr/lib/libgone.so.1.0": stub, "sysroot/lib/libgone.so.1": stub, "sysroot/libgone.so.1.0": stub,
	}
	if got := dumpfiles.FilesIn(t, core+".files"); !maps.Equal(got, want) {
		t.Errorf("saved %q, want %q", got, want)
	}

	required.NoError(t, os.WriteFile(core+".files/executable", []byte("changed"), 0o600))
	required.NoError(t, os.WriteFile(core+".files/sysroot/old", nil, 0o600))
	forbidCores(c)
	c.Modules = nil // so that the files come from the cache, which must not have changed
	withPrograms(c, nil)
	if got := dumpfiles.FilesIn(t, core+".files"); !maps.Equal(got, want) || len(c.Files()) != 2 {
		t.Errorf("the second run left %v with %q, want %q", c.Files(), got, want)
	}
}

func TestPathsOfTheProcessStayInTheResult(t *testing.T) {
	c := newCluster(t)
	outside := c.Dir
	c.Dir = filepath.Join(outside, "cores")
	up := strings.Repeat("../", 20)
	dumpOf(c, time.Hour, server,
		mapped{"/../../../escaped", "../../../escaped-name", "a"},
		mapped{"/" + up + outside + "/escaped", up + outside + "/escaped-name", "b"},
		mapped{"/../executable", "/../sibling", "c"},
		mapped{"/app/server/below-a-file", "/", "d"},
		mapped{"/lib/$(touch hostile)';\x1b[2J\n-ex hostile", "", "e"},
		mapped{"/lib/hostile\x1b[2J" + strings.Repeat("x", 300), "", "f"},
		mapped{"/../../../missing", "/..", ""})
	core := withPrograms(c, []string{"could not be created in the sysroot"})
	name := "cores/" + filepath.Base(core)
	required.NoError(t, os.Chmod(outside, 0o700))
	files := dumpfiles.FilesIn(t, outside)
	for path := range files {
		if path != name && path != name+".files/executable" && !strings.HasPrefix(path, name+".files/sysroot/") {
			t.Errorf("download wrote %q, want only files in the sysroot", path)
		}
	}
	if files[name+".files/executable"] != server.stored || files[name+".files/sysroot/escaped"] != "a" {
		t.Errorf("saved %q, want the executable, and the libraries below the sysroot", slices.Sorted(maps.Keys(files)))
	}
	if _, command, _ := strings.Cut(c.Err.String(), "To open them"); strings.Contains(command, "hostile") || strings.Contains(command, "escaped") {
		t.Errorf("the command contains a path of the process: %s", command)
	}
}

// The result goes to other people, and the process can name any file of the user.
func TestFilesOfTheUserAreNotSaved(t *testing.T) {
	c := newCluster(t)
	home := t.TempDir()
	sysroot := t.TempDir()
	library := append(dumpfiles.EmptyLibrary(elf.EM_X86_64), "library"...)
	for path, content := range map[string][]byte{
		home + "/key": []byte("secret"), home + "/tool": append(dumpfiles.EmptyLibrary(elf.EM_X86_64), "secret"...),
		sysroot + "/key": []byte("secret"), sysroot + "/core": append(corefiletest.Core(1<<16, 1), "secret"...),
		sysroot + "/changed.so": append(dumpfiles.EmptyLibrary(elf.EM_X86_64), "secret"...), sysroot + "/own.so": library,
	} {
		required.NoError(t, os.WriteFile(path, content, 0o600))
	}
	required.NoError(t, os.Symlink(home, sysroot+"/link"))
	dumpOf(c, time.Hour, server, mapped{path: home + "/key"}, mapped{path: home + "/tool", stored: "other"}, mapped{path: "/key"},
		mapped{path: "/core"}, mapped{path: "/link/tool"}, mapped{path: "/changed.so", stored: "crashed"}, mapped{path: "/own.so"})
	files := dumpfiles.FilesIn(t, withPrograms(c, []string{"neither their build ID nor their SHA-256: /own.so\n"}, "--sysroot="+sysroot)+".files")
	for name, content := range files {
		if strings.Contains(content, "secret") {
			t.Errorf("%s is a file of the user", name)
		}
	}
	if files["sysroot/changed.so"] != "crashed" || files["sysroot/own.so"] != string(library) {
		t.Errorf("saved %q, want changed.so from the store and own.so from --sysroot", files)
	}
}

func TestCoreOfModeFileSaysWhatToPass(t *testing.T) {
	c := newCluster(t)
	dumpOf(c, time.Hour, mapped{path: "/app/server"}, mapped{path: "/lib/libshop.so"}).Spec.Capture.Mode = v1alpha1.CaptureFile
	core := withPrograms(c, []string{"no file for /app/server, /lib/libshop.so", "--executable=FILE", "--sysroot=DIRECTORY", "Executable: missing", " -core "})
	if !bytes.Equal(clustertest.Read(t, core), c.Cores[c.Dumps[0].Name]) || dumpfiles.IsRegular(core+".files/executable") {
		t.Errorf("want the core without an executable, got %v", dumpfiles.FilesIn(t, core+".files"))
	}
	program := filepath.Join(t.TempDir(), "server")
	required.NoError(t, os.WriteFile(program, []byte("own build"), 0o755))
	withPrograms(c, []string{"no file for /lib/libshop.so"}, "--executable="+program)
	if got := dumpfiles.FilesIn(t, core+".files")["executable"]; got != "own build" {
		t.Errorf("the executable is %q, want the file of --executable", got)
	}
}

func TestPathsCanLeaveALinkedWorkingDirectory(t *testing.T) {
	c := newCluster(t)
	dumpOf(c, time.Hour, mapped{path: "/app/server"}, mapped{path: "/libshop.so"})
	library := string(dumpfiles.EmptyLibrary(elf.EM_X86_64)) + "library"
	project := t.TempDir()
	link := filepath.Join(c.Dir, "link")
	required.NoError(t, errors.Join(os.Mkdir(project+"/src", 0o700), os.Symlink(project+"/src", link),
		os.WriteFile(project+"/server", []byte("program"), 0o600), os.WriteFile(project+"/libshop.so", []byte(library), 0o600)))
	t.Chdir(link)
	c.Dir = "../cores"
	files := dumpfiles.FilesIn(t, withPrograms(c, nil, "--executable=../server", "--sysroot=..")+".files")
	if files["executable"] != "program" || files["sysroot/libshop.so"] != library {
		t.Errorf("saved %q, want the files of %s", files, project)
	}
}

func TestPrintedCommandFitsTheCoreAndReadsNoStartupFile(t *testing.T) {
	c := newCluster(t)
	dumpOf(c, time.Hour, server).Status.Summary = &v1alpha1.CrashSummary{Architecture: "s390x"}
	bin := t.TempDir()
	t.Setenv("PATH", bin)
	withPrograms(c, []string{"run gdb -nx "})
	required.NoError(t, os.WriteFile(filepath.Join(bin, "gdb-multiarch"), nil, 0o700))
	withPrograms(c, []string{"run gdb-multiarch -nx "})
}

func TestEachCoreGetsItsOwnPrograms(t *testing.T) {
	c := newCluster(t)
	dumpOf(c, time.Hour, mapped{path: "/app/server", stored: "new"})
	dumpOf(c, 2*time.Hour, mapped{path: "/app/server", stored: "old"})
	c.Dump("checkout", 3*time.Hour, []byte("not a core"))
	c.HeapDump("checkout", 4*time.Hour, []byte("heap"))
	paths := strings.Fields(withPrograms(c, []string{"the core cannot be read"}, "--latest=0", "--wait"))
	if len(paths) != 4 || len(c.Files()) != 7 {
		t.Fatalf("download printed %q and wrote %q, want 4 dumps and the files of 3 cores", paths, c.Files())
	}
	for i, want := range []string{"new", "old", ""} {
		if got := dumpfiles.FilesIn(t, paths[i]+".files")["executable"]; got != want {
			t.Errorf("the executable of %s is %q, want %q", paths[i], got, want)
		}
	}
}

// Nodes upload the programs after the core.
func TestWaitAlsoWaitsForThePrograms(t *testing.T) {
	for name, test := range map[string]struct {
		age        time.Duration
		args, want string
	}{
		"arrives":        {0, "--wait", server.stored},
		"without --wait": {0, "", ""},
		"old core":       {2 * time.Minute, "--wait", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			dumpOf(c, time.Hour, server).Status.UploadTime = &metav1.Time{Time: clustertest.Now.Add(-test.age)}
			requests := 0
			c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
				if !r.URL.Query().Has("module") {
					return false
				}
				if requests++; requests <= 4 {
					http.NotFound(w, r)
				}
				return requests <= 4
			}
			if got := dumpfiles.FilesIn(t, withPrograms(c, nil, strings.Fields(test.args)...)+".files")["executable"]; got != test.want {
				t.Errorf("the executable is %q, want %q:\n%s", got, test.want, &c.Err)
			}
		})
	}
}

func TestInterruptedSearchKeepsThePrograms(t *testing.T) {
	c := newCluster(t)
	dumpOf(c, time.Hour, server)
	core := withPrograms(c, nil)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("module") {
			cancel()
		}
		return ctx.Err() != nil
	}
	code := c.RunIn(ctx, "download", "checkout", "--with-programs", "-o", c.Dir)
	if got := dumpfiles.FilesIn(t, core+".files")["executable"]; code != 130 || got != server.stored {
		t.Errorf("exit code %d and the executable %q, want 130 and the old file", code, got)
	}
}

func TestFlagsThatConflictWithPrograms(t *testing.T) {
	c := newCluster(t)
	dumpOf(c, time.Hour, server)
	for flags, want := range map[string]string{
		"--with-programs -o -":                  "--with-programs requires a directory",
		"--with-programs --keep-compressed":     "cannot be combined with --keep-compressed",
		"--with-programs --executable=.":        "--executable must be an existing file",
		"--with-programs --symbol-path=missing": "--symbol-path: ",
		"--sysroot=.":                           "require --with-programs",
	} {
		c.Expect(2, []string{want}, append([]string{"download", "checkout", "-o", c.Dir}, strings.Fields(flags)...)...)
	}
	if len(c.Files()) > 0 {
		t.Errorf("usage errors left %v, want no files", c.Files())
	}
}

func TestDownloadNamesTheFlagOnceAfterCores(t *testing.T) {
	c := newCluster(t)
	d := dumpOf(c, time.Hour, server)
	dumpOf(c, 2*time.Hour, server)
	heap := c.HeapDump("checkout", 3*time.Hour, []byte("heap"))
	for args, want := range map[string]int{"checkout --latest=2": 1, d.Name + " -o -": 1, heap.Name: 0} {
		code := c.Run(append([]string{"download", "-o", c.Dir}, strings.Fields(args)...)...)
		if got := strings.Count(c.Err.String(), "--with-programs"); code != 0 || got != want {
			t.Errorf("download %s names the flag %d times, want %d:\n%s", args, got, want, &c.Err)
		}
	}
	if len(c.Files()) != 3 {
		t.Errorf("download wrote %v, want only the 3 dumps", c.Files())
	}
}
