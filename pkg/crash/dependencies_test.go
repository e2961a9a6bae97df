// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"debug/elf"
	"path"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// calls returns the frames of a text such as "get|/src/a.c|/app/a.node load|/app/a.js". The parts
// are the function, the file and the module.
func calls(list string) (stack []stacktrace.Frame) {
	languages := map[string]stacktrace.Language{
		".py": stacktrace.Python, ".js": stacktrace.JavaScript, ".java": stacktrace.Java, ".go": stacktrace.Go, ".rb": stacktrace.Ruby,
	}
	for i, call := range strings.Fields(list) {
		parts := strings.Split(call+"||", "|")
		f := stacktrace.Frame{Function: parts[0], File: parts[1], Module: parts[2], Line: i + 1, Language: languages[path.Ext(parts[1])]}
		if f.Module != "" {
			f.Address = 1
		} else if f.Language == "" {
			f.Language = stacktrace.Python
		}
		stack = append(stack, f)
	}
	return stack
}

// aborted returns the record of a core with the given calls.
func aborted(list string) *v1alpha1.PodCrash {
	return recordOf(&stacktrace.Report{
		Crash:  corefile.CrashInfo{Class: elf.ELFCLASS64, Signal: 6, Threads: 1, Meaning: "sent by tkill"},
		Stacks: []stacktrace.Stack{{Count: 1, Frames: calls(list)}},
	})
}

// raised returns the record of an exception with the given calls.
func raised(list string) *v1alpha1.PodCrash {
	c := exit(1, "", "")
	crash.SetExit(c, &logtrace.Trace{Error: "Error", Frames: calls(list)})
	return c
}

func TestCrashedInNamesTheUserAndThePackage(t *testing.T) {
	const (
		orm   = "connect|/venv/site-packages/orm/pool.py "
		addon = "/app/node_modules/@img/sharp/build/sharp.node "
		abort = "abort||/lib/libc.so.6 "
	)
	for want, c := range map[string]*v1alpha1.PodCrash{
		"deep (a.py:91), inside orm":           raised(strings.Repeat(orm, 90) + "deep|a.py " + strings.Repeat("serve|a.py ", 90)),
		"wrapped (a.py:3), inside orm":         raised(orm + "create|<string> wrapped|a.py"),
		"inline (<string>:2), inside orm":      raised(orm + "inline|<string> <module>|<string>"),
		"connect (pool.py:1), inside orm":      raised(orm + "<module>|/usr/bin/orm"),
		"fetch (api.py:1)":                     raised("fetch|/app/external/api.py main|/app/a.py"),
		"route (a.js:2), inside express":       raised("use|/usr/share/nodejs/express/index.js route|/app/a.js"),
		"load (a.rb:2), inside net-ssh":        raised("start|/gems/3.1.0/gems/net-ssh-7.0.1/lib/ssh.rb load|a.rb"),
		"main.save (a.go:2), inside pgx":       raised("x.io/pgx/v5.Exec|/mod/x.io/pgx/v5@v5.1.0/conn.go main.save|/src/a.go"),
		"x.io/db.Run (db.go:1)":                raised("x.io/db.Run|/mod/x.io/db@v1.1.0/db.go main.main|/src/a.go"),
		"??":                                   raised("| main|a.py"),
		"listen (node:net:2)":                  raised("NodeError|node:internal/errors listen|node:net"),
		"resize (a.js:2), inside @img/sharp":   aborted("Scale|../src/scale.cc|" + addon + "resize|/app/a.js"),
		"stripped (a.js:2), inside @img/sharp": aborted("||" + addon + "stripped|/app/a.js"),
		"Own (own.cc:2)":                       aborted("Napi::Value::As|napi-inl.h|/app/own.node Own|own.cc|/app/own.node run|/app/a.js"),
		"Java_App_sum (app.cc:2)":              aborted("JNIEnv_::GetIntField|/jdk/jni.h|/libapp.so Java_App_sum|app.cc|/libapp.so App.sum|App.java"),
		"App.read (App.java:4), inside org.rocksdb": aborted("Find|db.cc|/tmp/librocks1.so " +
			"Java_org_rocksdb_DB_get|jni.cc|/tmp/librocks1.so org.rocksdb.DB.get|DB.java App.read|App.java"),
		"com.shop.A.load (A.java:3), inside org.imaging": aborted("read_header|a.c|/libimaging.so " +
			"org.imaging.C.decode|C.java com.shop.A.load|A.java com.shop.A.main|A.java"),
		"com.shop.A.sum (A.java:1)":     raised("com.shop.A.sum|A.java org.runner.Boot.main|Boot.java"),
		"com.shop.A.run (A.java:1)":     raised("com.shop.A.run|A.java java.lang.reflect.Method.invoke|M.java org.launcher.L.main|L.java"),
		"replay_log (a.c:2)":            aborted(abort + "replay_log|a.c|/app main|a.c|/app"),
		"net (price.pyx:1)":             raised("net|shop/price.pyx total|/app/a.py"),
		"main (a.c:3)":                  aborted(abort + "die|a.c|/app main|a.c|/app"),
		"app+0x0, called from dispatch": aborted(abort + "||/app dispatch||/app"),
	} {
		var set crashgroup.Set
		c.Spec.Process.Time = metav1.Now()
		set.Add("a", c)
		s := c.Status.Summary
		row := crash.GroupCrashedIn(crashgroup.Short(&set.Groups()[0].CrashGroup, time.Now()))
		if listed := text.CrashedIn(crash.WithoutStacks("", s)); listed != want || row != want || !strings.Contains(s.Text, want) {
			t.Errorf("%q is listed as %q, and its group as %q, want %q", s.Text, listed, row, want)
		}
	}
}

func TestExtensionOfPythonKeepsItsLine(t *testing.T) {
	const (
		geo    = "|/usr/lib/python3/dist-packages/geo.so "
		script = "cfunction_call||/usr/bin/python3.11 route|/app/a.py"
	)
	inlined := calls("Py_INCREF|/opt/conda/include/python3.12/object.h" + geo + "latitude|geo.c" + geo + script)
	inlined[0].Inlined = true
	for want, stack := range map[string][]stacktrace.Frame{
		"route (a.py:3), inside geo (geo.c:1)": calls("latitude|/src/geo.c" + geo + script),
		"route (a.py:4), inside geo (geo.c:2)": inlined,
		"route (a.py:5), inside geo (geo.c:3)": calls("strlen||/lib/libc.so.6 PyUnicode_FromString||/usr/bin/python3.11 latitude|geo.c" + geo + script),
		"route (a.py:3), inside geo":           calls("latitude|" + geo + script),
		"route (a.py:2), inside orm":           calls("connect|/venv/site-packages/orm/pool.py route|/app/a.py"),
	} {
		s := recordOf(&stacktrace.Report{
			Crash:  corefile.CrashInfo{Class: elf.ELFCLASS64, Signal: 11, Threads: 1, Meaning: "address not mapped", Fault: true, HasAddress: true},
			Stacks: []stacktrace.Stack{{Count: 1, Frames: stack}},
		}).Status.Summary
		short := crash.WithoutStacks("SIGSEGV", s)
		if listed := text.Sentence("SIGSEGV", short); s.Text != "null pointer in "+want || listed != s.Text {
			t.Errorf("the text is %q, and %q in lists, want a null pointer in %s", s.Text, listed, want)
		}
		if listed := text.CrashedIn(short); listed != text.CrashedIn(s) {
			t.Errorf("%q is listed as %q, want %q", s.Text, listed, text.CrashedIn(s))
		}
		origin := crash.OriginOf(s).Frames
		if hasLine := strings.Contains(want, "geo.c"); hasLine != (len(origin) > 0) || hasLine && origin[0].Function != "latitude" {
			t.Errorf("%q: a debugger opens at %+v, want latitude if it has a line, and otherwise no frame", s.Text, origin)
		}
	}
}

func TestEachCallerOfForeignCodeHasAGroup(t *testing.T) {
	for _, inner := range []string{"|", "connect|/site-packages/orm/pool.py create|<string>", "x.Preconditions.checkState|P.java"} {
		if crash.GroupSignature(raised(inner+" load|a.py")) == crash.GroupSignature(raised(inner+" save|a.py")) {
			t.Errorf("two callers of %s share a group", inner)
		}
	}
}

func TestFullJavaScriptHeapHasOneGroup(t *testing.T) {
	const full = "abort||/lib/libc.so.6 node::OOMErrorHandler||/usr/bin/node "
	script := aborted(full + "remember|/app/server.js")
	task := aborted(full + "uv__async_io|../deps/uv/src/unix/async.c|/usr/bin/node")
	if crash.GroupSignature(script) != crash.GroupSignature(task) {
		t.Error("a garbage collection outside the script has another group")
	}
	if s := task.Status.Summary; s.Text != "JavaScript heap is full" || text.CrashedIn(s) != "" {
		t.Errorf("%q is listed as %q, want a full heap without a function", s.Text, text.CrashedIn(s))
	}
}
