// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/util/debugid"
	"example.io/coredump/test/required"
)

const ordersSource = `struct order { int id; const char *city; int *rate; };
asm(".pushsection .debug_gdb_scripts, \"MS\", @progbits, 1; .byte 4; .asciz \"name\\nprint('script' + ' ran')\"; .popsection");
static inline __attribute__((always_inline)) int rate_of(struct order *o) { return *o->rate; }
__attribute__((noinline)) static int shipping(struct order *o) { return rate_of(o); }
int main(void) { struct order o = {4711, "Lisbon", 0}; return shipping(&o); }`

// These commands of a shell build the program orders, and move its debug information to a file.
const (
	buildOrders = "gcc -g -Wl,--build-id -o orders orders.c; "
	splitOrders = "objcopy --only-keep-debug orders orders.debug; objcopy --strip-all --add-gnu-debuglink=orders.debug orders; "
)

// crashInImage runs a script that builds the program orders, lets that crash, and deletes all
// files. The cluster has the program, and the debug files that its trace has used.
func crashInImage(t *testing.T, script string) *clustertest.Cluster {
	t.Helper()
	image := t.TempDir()
	required.NoError(t, os.WriteFile(image+"/orders.c", []byte(ordersSource), 0o600))
	stacktest.Run(t, "sh", "-ec", "cd $0; "+script, image)
	program := image + "/orders"
	core, _ := stacktest.Crash(t, program)
	c := typing(t, core, "bt\nprint *o\nx/i $pc")
	c.Modules = map[string][]byte{dumpfiles.BuildID(program): clustertest.Read(t, program)}
	opened, files := stacktest.Files(t, core)
	for i := range files {
		files[i].DebugFile = func(path string) io.ReaderAt {
			if content, err := os.ReadFile(filepath.Join(image, strings.TrimPrefix(path, image))); err == nil {
				return bytes.NewReader(content)
			}
			return nil
		}
		files[i].UsedDebugFile = func(content io.ReaderAt, id string) {
			c.Modules[id], _ = io.ReadAll(io.NewSectionReader(content, 0, 1<<30))
		}
	}
	report, err := tracer.Trace(opened, files)
	required.NoError(t, err)
	c.Dumps[0].Status.Summary = crash.Summary(report.Crash, report)
	c.AddContext(&c.Dumps[0], contextarchive.File{Name: contextarchive.DigestsFile, Data: contextarchive.EncodeDigests(nil)})
	required.NoError(t, os.RemoveAll(image))
	return c
}

func TestDebugShowsAllThatTheDebugFilesOfTheImageHave(t *testing.T) {
	required.Programs(t, "dwz", "dwp")
	const byID = `byID() { id=$(readelf -n $1 2>/dev/null | sed -n 's,.*Build ID: \(..\),\1/,p')
		mkdir -p usr/lib/debug/.build-id/${id%/*}; mv $1 usr/lib/debug/.build-id/$id.debug; }; `
	const dwz = "cp orders other; dwz -m common.debug -M /usr/lib/debug/.dwz/orders.debug orders other; "
	const dwp = "gcc -gdwarf-4 -gsplit-dwarf -Wl,--build-id -o orders orders.c; dwp -o orders.dwp *.dwo; rm *.dwo; "
	for name, test := range map[string]struct {
		script string
		stored int
	}{
		"debuglink":            {buildOrders + splitOrders, 1},
		"build ID":             {byID + buildOrders + splitOrders + "byID orders.debug", 1},
		"name of the program":  {buildOrders + "mkdir .debug; objcopy --only-keep-debug orders .debug/orders; objcopy -S --add-gnu-debuglink=.debug/orders orders", 1},
		"dwz":                  {byID + buildOrders + dwz + splitOrders + "byID orders.debug; mkdir usr/lib/debug/.dwz; mv common.debug usr/lib/debug/.dwz/orders.debug", 2},
		"dwp":                  {dwp, 1},
		"dwp and a debug file": {dwp + splitOrders, 2},
	} {
		t.Run(name, func(t *testing.T) {
			c := crashInImage(t, test.script)
			if got := len(c.Modules) - 1; got != test.stored {
				t.Errorf("the node stores %d debug files, want %d", got, test.stored)
			}
			want := []string{"Look first at rate_of at ", "orders.c:3", "shipping (o=0x", `"Lisbon"`, "(%rax),%eax"}
			for _, flag := range []string{"--download=false", "--dir=" + c.Dir} {
				open(c, want, flag)
				expectNo(c, "script ran", "no debug information")
			}
		})
	}
}

func TestDebugFilesOfAnotherBuildAreNotStored(t *testing.T) {
	required.NoRaceDetector(t)
	required.Programs(t, "dwp")
	const change = "echo 'int more;' >>orders.c; "
	const split = "gcc -gdwarf-4 -gsplit-dwarf -Wl,--build-id -o orders orders.c; "
	for name, script := range map[string]string{
		"debug file":  buildOrders + splitOrders + change + "gcc -g -o orders.debug orders.c",
		"dwp":         split + "dwp -o orders.dwp *.dwo; " + change + split + "rm *.dwo",
		"dwo":         split,
		"no build ID": "gcc -g -Wl,--build-id=none -o orders orders.c; " + splitOrders,
	} {
		if c := crashInImage(t, script); len(c.Modules) != 1 {
			t.Errorf("%s: the node stores %d modules, want only the program", name, len(c.Modules))
		}
	}
}

func TestClusterIsTheLastSourceOfDebugFiles(t *testing.T) {
	c := crashInImage(t, buildOrders+splitOrders)
	dump := &c.Dumps[0]
	id := debugid.File(dump.Status.Summary.BuildID)
	asked := func(args ...string) (n int) {
		c.Requests = nil
		open(c, nil, args...)
		return len(slices.DeleteFunc(c.Requests, func(r string) bool { return !strings.Contains(r, id) }))
	}
	own := filepath.Join(c.Dir, "orders.debug")
	required.NoError(t, os.WriteFile(own, c.Modules[id], 0o600))
	if n := asked("--symbol-path=" + own); n != 0 {
		t.Errorf("debug --symbol-path sends %d requests for the debug file, want none", n)
	}

	c.Locked(func() { delete(c.Modules, id) })
	const missing = "The image has a debug file, but the cluster does not have it"
	open(c, []string{missing + ": use debug --debugger-image"})
	dump.Status.UploadTime = &metav1.Time{Time: clustertest.Now}
	open(c, []string{missing + " yet: try again in a minute"})
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Get("module") == id {
			w.WriteHeader(http.StatusInternalServerError)
		}
		return r.URL.Query().Get("module") == id
	}
	open(c, []string{"The image has a debug file, but its download failed"})
	dump.Status.Context = nil // the node stores no programs
	if n := asked(); n != 0 || !strings.Contains(c.Err.String(), missing+": ") {
		t.Errorf("debug sends %d requests for a file that no node stores, want none and advice:\n%s", n, &c.Err)
	}
}
