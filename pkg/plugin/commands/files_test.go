// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfoEndsWithOneCommandForTheFilesOfTheRun(t *testing.T) {
	c := clustertest.New(t, Command)
	group := "group/" + crashgroup.Name(endOrders(c, fullJavaHeap, ""))
	want := map[string]string{}
	for i, name := range []string{"hs_err_pid1.log", "recording.jfr.gz", "trace_rank_0"} {
		d := c.File("orders", name, time.Hour+time.Duration(1+i)*time.Second, []byte(name))
		want["app-"+string(d.UID)+"-"+name] = name
	}
	c.File("orders", "earlier-run.log", 2*time.Hour, nil)
	c.File("orders", "next-run.log", time.Minute, nil)
	c.File("search", "other-pod.log", time.Hour+time.Second, nil)
	for _, target := range []string{"orders", group} {
		c.Expect(0, []string{"OutOfMemoryError"}, "info", target)
		_, command, _ := strings.Cut(c.Out.String(), "To download hs_err_pid1.log and 2 other files, run kubectl coredump ")
		if strings.Count(command, "\n") != 1 {
			t.Fatalf("info %s must end with the download of three files:\n%s", target, &c.Out)
		}
		for _, other := range []string{"info --all", "info --facts", "report", "report -o markdown"} {
			if c.Run(append(strings.Fields(other), target)...); !strings.Contains(c.Out.String(), strings.Fields(command)[3]) {
				t.Errorf("%s %s must have %q:\n%s", other, target, command, &c.Out)
			}
		}
		c.Expect(0, nil, append(strings.Fields(command), "-o", c.Dir)...)
		got := map[string]string{}
		for _, name := range c.Files() {
			got[name] = string(clustertest.Read(t, filepath.Join(c.Dir, name)))
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s writes %v, want %v", command, got, want)
		}
	}
}

func TestFilesHideNoOtherDump(t *testing.T) {
	c := clustertest.New(t, Command)
	endOrders(c, fullJavaHeap, "")
	heap := c.HeapDump("orders", time.Hour+time.Second, []byte("heap"))
	for i := range 30 {
		c.File("orders", fmt.Sprint("report", i), time.Duration(1+i)*time.Minute, []byte("file"))
	}
	c.Expect(0, []string{"To download the heap dump, run kubectl coredump download " + heap.Name}, "info", "orders")
	for _, flags := range [][]string{nil, {"--wait"}} {
		c.Expect(0, nil, append([]string{"download", "orders", "-o", "-"}, flags...)...)
		if c.Out.String() != "heap" || strings.Contains(c.Err.String(), "warning") {
			t.Errorf("download %q writes %q, want the heap dump without a warning:\n%s", flags, &c.Out, &c.Err)
		}
	}
	c.Expect(0, nil, "download", "orders", "--latest=2", "-o", c.Dir)
	isHeap := func(name string) bool { return strings.HasSuffix(name, ".hprof") }
	if files := c.Files(); len(files) != 2 || !slices.ContainsFunc(files, isHeap) {
		t.Errorf("download --latest=2 writes %q, want the heap dump and one file", files)
	}
}

func TestCommandsNameAFile(t *testing.T) {
	c := clustertest.New(t, Command)
	name := c.File("orders", "erl_crash.dump", time.Minute, []byte("text")).Name
	c.Expect(0, []string{"file erl_crash.dump"}, "list")
	c.Expect(0, []string{"file erl_crash.dump from the volume dumps", "To download erl_crash.dump, run kubectl coredump download " + name}, "info", "orders")
	c.Expect(0, []string{"erl_crash.dump", "download " + name}, "report", name)
	c.Expect(4, []string{"is the file erl_crash.dump, not a core", "kubectl coredump download " + name}, "debug", "orders")
	c.Expect(2, nil, "download", name, "orders")
}

func TestFileDoesNotReplaceADumpThatIsBeingUploaded(t *testing.T) {
	c := clustertest.New(t, Command)
	heap := c.HeapDump("orders", time.Hour+time.Second, nil).Name
	delayUpload(c)
	c.File("orders", "hs_err_pid1.log", time.Hour, nil)
	c.Expect(4, []string{"download " + heap}, "download", "orders", "-o", "-")
}

func TestFileOfAnExitGivesNoWarning(t *testing.T) {
	c := clustertest.New(t, Command)
	endOrders(c, fullJavaHeap, "")
	c.File("orders", "hs_err_pid1.log", time.Hour+time.Second, []byte("report"))
	if c.Expect(0, []string{"report"}, "download", "orders", "-o", "-"); strings.Contains(c.Err.String(), "warning") {
		t.Errorf("download warns of the crash that has written the file:\n%s", &c.Err)
	}
}
