// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package compare

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/variables"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

// shopCrash is the output of gdb for a crash with 20 healthy calls.
var shopCrash = "warning: noise\ncompare: " + `{"frames": [{"function": "convert", "line": 31, "arguments": {"currency": "\"CHF\""}}], "calls": [` +
	strings.Repeat(`{"function": "convert", "line": 33, "arguments": {"currency": "\"EUR\""}}, `, 19) +
	`{"function": "convert", "line": 33, "arguments": {"currency": "\"USD\""}}]}` + "\n"

// newShop returns a cluster with dumps of as many pods of a deployment, and the name of their crash
// group. gdb prints the given output.
func newShop(t *testing.T, pods int, output string) (c *clustertest.Cluster, group string) {
	t.Helper()
	required.Programs(t, "gdb")
	c = clustertest.New(t, Command)
	c.Exec = func(_ context.Context, p cli.Program) error {
		_, err := io.WriteString(p.Out, output)
		return err
	}
	_, file := stacktest.ARM64(t)
	core := clustertest.Read(t, file)
	for i := range pods {
		c.Dump(fmt.Sprintf("checkout-%d", i), time.Duration(i)*time.Hour, core)
	}
	for i := range c.Dumps {
		d := &c.Dumps[i]
		d.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "checkout"}
		d.Status.Summary = &v1alpha1.CrashSummary{BuildID: "abcdef", Frames: []v1alpha1.CrashFrame{{Function: "convert", File: "/src/shop.c", Line: 31}}}
		group = "group/" + crashgroup.Name(d.PodCrash())
	}
	return c, group
}

func TestCompareAGroup(t *testing.T) {
	c, group := newShop(t, 5, shopCrash)
	const cause = `currency = "CHF": in 3 of 3 crashes, 0 of 60 healthy calls of convert`
	c.Expect(0, nil, "compare", group)
	if want := "These values come from the memory of the processes, and can be secrets.\n" + cause + "\n"; c.Out.String() != want {
		t.Errorf("printed\n%swant\n%s", &c.Out, want)
	}
	for _, session := range transcript.Owned(t) {
		if c.Expect(0, nil, strings.Fields(session.Line)[2:]...); c.Out.String() != session.Output {
			t.Errorf("%s prints\n%swant the output in %s:\n%s", session.Line, &c.Out, session.Path, session.Output)
		}
	}
	c.Expect(0, []string{"can be secrets"}, "compare", group, "-o", "json")
	var got struct {
		Dumps    []string
		Findings []variables.Finding
	}
	if err := json.Unmarshal(c.Out.Bytes(), &got); err != nil || len(got.Findings) != 1 || got.Findings[0].Text != cause || len(got.Dumps) != 3 {
		t.Errorf("compare printed %+v, %v; want 3 dumps and only the finding %q", got, err, cause)
	}
	c.Expect(0, []string{"in 2 of 2 crashes"}, "compare", c.Dumps[3].Name, c.Dumps[4].Name)
	for _, name := range []string{strings.TrimPrefix(group, "group/"), "checkout", "sts/checkout", "checkout-4", c.Dumps[4].Name, "--selector=app=checkout-4"} {
		c.Expect(0, []string{cause}, "compare", name)
	}
	c.ExpectFullDisk("compare", group)
}

func TestCompareAsksForAGDBWithXML(t *testing.T) {
	c, group := newShop(t, 3, shopCrash)
	c.InstallGDBWithoutXML()
	c.Expect(1, []string{"this gdb does not support XML. Install a gdb with XML"}, "compare", group)
}

func TestCompareOnWindowsAsksForWSL(t *testing.T) {
	c := clustertest.New(t, Command)
	c.System = "windows"
	c.InstallOnly() // a gdb would not help
	for _, pod := range []string{"checkout-0", "checkout-1"} {
		c.Dump(pod, time.Hour, []byte("core")).Spec.Image = "checkout:v1"
	}
	c.Expect(1, []string{"error: compare needs WSL"}, "compare", "checkout-0", "checkout-1")
}

func TestCompareExplainsWhatIsMissing(t *testing.T) {
	c, group := newShop(t, 3, "\n"+`compare: {"frames": [], "calls": []}`)
	c.Expect(1, []string{"no debug information", "--executable", "DEBUGINFOD_URLS", "store-modules"}, "compare", group)
	c.Expect(2, []string{"--executable: ", "no such file"}, "compare", group, "--executable=missing")
	c.Expect(2, []string{"--sysroot: ", "no such file"}, "compare", group, "--sysroot=missing")
	c.Expect(2, []string{c.Dumps[0].Name + " is specified twice"}, "compare", "checkout-0", "checkout-1", c.Dumps[0].Name)
	c.Dumps[1].Spec.Process.Snapshot = true
	c.Expect(2, []string{c.Dumps[1].Name + " is a snapshot of a running process, not a crash"}, "compare", "checkout-0", "checkout-1")
	c.Dumps[1].Spec.Process.Snapshot = false
	c.Expect(2, []string{"specify a pod, a crash, a crash group"}, "compare")
	c.Expect(4, []string{"not found"}, "compare", "group/checkout-0000000000")
	c.Expect(2, []string{"--output must be json"}, "compare", group, "-o", "yaml")

	c.Exec = func(_ context.Context, p cli.Program) error {
		fmt.Fprintln(p.Err, `Scripting in the "Python" language is not supported in this copy of GDB.`)
		return errors.New("exit status 1")
	}
	c.Expect(1, []string{"this gdb does not support Python"}, "compare", group)
	c.Exec = func(_ context.Context, p cli.Program) error {
		fmt.Fprintln(p.Err, "out of memory")
		return nil
	}
	c.Expect(1, []string{"gdb did not print the variables: out of memory"}, "compare", group)

	damaged := c.Dump("checkout-3", 0, []byte("no core")).Name
	c.Dumps[3].Spec.Image = ""
	c.Dumps[2].Spec.Image = ""
	c.Dumps[2].Status.Summary.BuildID = ""
	c.Expect(1, []string{damaged + " cannot be compared: the whole core must be downloaded", "kubectl coredump debug " + damaged}, "compare", damaged, c.Dumps[2].Name)

	c.Dumps[2].Status.Summary.BuildID = "123456"
	c.Expect(2, []string{"different versions of the program (abcdef and 123456)"}, "compare", c.Dumps[0].Name, c.Dumps[2].Name)
	executable := filepath.Join(c.Dir, "server")
	if err := os.WriteFile(executable, nil, 0o700); err != nil {
		t.Fatal(err)
	}
	c.Expect(2, []string{`is not the executable that crashed: it has the build ID "", not "abcdef"`}, "compare", group, "--executable="+executable)
	c.Denied["get coredumps/dump"] = true
	c.Expect(3, []string{"coredump-downloader"}, "compare", group)
}

// A dump can be deleted after the list was read, or while gdb reads it.
func TestCompareWithoutDeletedDumps(t *testing.T) {
	c, group := newShop(t, 3, shopCrash)
	deleted := c.Dumps[0].Name
	part := ""
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, deleted+part) {
			clustertest.Refuse(w, apierrors.NewNotFound(v1alpha1.Resource("coredumps"), deleted))
			return true
		}
		return false
	}
	c.Expect(0, []string{"in 2 of 2 crashes"}, "compare", group)
	part = "/dump"
	c.Expect(4, []string{"compare " + deleted, "not found"}, "compare", group)
}

func TestCompareNeedsTwoDumps(t *testing.T) {
	c, group := newShop(t, 2, shopCrash)
	c.Expect(0, []string{"in 2 of 2 crashes"}, "compare", group)
	c.Dumps[1].Status.Summary.BuildID = "123456" // an older version
	c.Expect(4, []string{"only one core dump of this version", "kubectl coredump debug " + c.Dumps[0].Name}, "compare", group)
	crash := *c.Dumps[0].PodCrash()
	crash.Status.Core = v1alpha1.CoreStatus{State: v1alpha1.CoreMissing}
	c.Dumps = nil
	c.Crashes = []v1alpha1.PodCrash{crash}
	c.Expect(4, []string{"has no core dumps that can be downloaded"}, "compare", group)
}

// gdb prints wrong values of Go variables, and a wrong cause is worse than none.
func TestCompareRefusesOtherLanguages(t *testing.T) {
	c, _ := newShop(t, 2, shopCrash)
	for language, frame := range map[string]v1alpha1.CrashFrame{
		"go": {Function: "main.total", File: "/src/main.go", Language: "go"}, "python": {Function: "total", File: "/src/shop.py", Language: "python"},
	} {
		c.Dumps[1].Status.Summary.Frames = []v1alpha1.CrashFrame{frame}
		c.Expect(1, []string{"C, C++ and Rust, not in " + language}, "compare", c.Dumps[0].Name, c.Dumps[1].Name)
	}
}

// An event loop has one or two threads. The helper is in three calls, of which two are recursive.
func TestCompareProgramsWithFewThreads(t *testing.T) {
	program := stacktest.Compile(t, "loop.c", `#include <pthread.h>
#include <stdlib.h>
static volatile int waiting;
int convert(const char *currency, int *rate, int scale) {
  while (rate) waiting = 1;
  return *rate;
}
int handle(const char *currency, int *rate, int depth) { return depth ? handle(currency, rate, depth - 1) : convert(currency, rate, 100); }
void *helper(void *unused) { int rate = 1; handle("EUR", &rate, 1); return 0; }
int main(void) {
  pthread_t t;
  if (atoi(getenv("HELPERS"))) for (pthread_create(&t, 0, helper, 0); !waiting;);
  return handle("CHF", 0, 0);
}`, "-g", "-pthread")
	const equal = "rate is NULL: in 2 of 2 crashes in convert, not compared\n" + `currency = "CHF": in 2 of 2 crashes in convert, not compared`
	for helpers, want := range map[string]string{
		"0": "no other thread was in convert",
		"1": "compared with 2 healthy threads in convert or its callers",
	} {
		t.Setenv("HELPERS", helpers)
		core, _ := stacktest.Crash(t, program)
		c := clustertest.New(t, Command)
		c.Exec = cli.New().Exec
		args := []string{"compare"}
		for _, pod := range []string{"checkout-0", "checkout-1"} {
			d := c.Dump(pod, time.Hour, clustertest.Read(t, core))
			d.Spec.Image = "checkout:v1"
			args = append(args, d.Name)
		}
		c.Expect(0, []string{want, equal}, args...)
		if shown := strings.Contains(c.Out.String(), "scale = 100"); shown != (helpers == "0") {
			t.Errorf("%s helpers: a value must be omitted if, and only if, all healthy calls have it:\n%s", helpers, &c.Out)
		}
		c.Expect(0, []string{`"notCompared"`, `"fact": "is NULL"`}, append(args, "-o", "json")...)
	}
}

// The main thread has received the last signal, and the handler has more calls than compare reads.
func TestCompareReadsTheFunctionThatInfoNames(t *testing.T) {
	core := stacktest.CrashWithHandler(t)
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	report, err := tracer.Trace(stacktest.Files(t, core))
	required.NoError(t, err)
	for _, pod := range []string{"checkout-0", "checkout-1"} {
		c.Dump(pod, time.Hour, clustertest.Read(t, core)).Status.Summary = crash.Summary(report.Crash, report)
	}
	c.Expect(0, []string{`currency = "CHF": in 2 of 2 crashes in convert`}, "compare", c.Dumps[0].Name, "checkout-1")
}
