// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// expectScreen runs a command, and checks that its output has some texts. It must lack those that
// begin with "!".
func expectScreen(t *testing.T, c *clustertest.Cluster, command string, texts ...string) {
	t.Helper()
	c.Run(strings.Fields(command)...)
	for _, text := range texts {
		if text, unwanted := strings.CutPrefix(text, "!"); strings.Contains(c.Out.String(), text) == unwanted {
			_, shown, _ := strings.Cut(c.Out.String(), "</style>")
			if shown == "" {
				shown = c.Out.String()
			}
			t.Errorf("%s prints %q: %t, want %t:\n%s%s", command, text, unwanted, !unwanted, shown, &c.Err)
		}
	}
}

func TestRecordWithRepeatsHasItsCountAndBothTimes(t *testing.T) {
	c := clustertest.New(t, Command)
	record := c.Crash("cart", 10*time.Minute, clustertest.Limited)
	record.Status.Core.Size = 24 << 20
	record.Status.Repeats = &v1alpha1.CrashRepeats{Count: 7, LastTime: metav1.NewTime(clustertest.Now.Add(-7 * time.Minute))}
	name := record.Name
	c.Crash("cart", time.Minute, clustertest.Limited)
	expectScreen(t, c, "report "+name, "8 crashes in pod cart, the first at 21 Nov 2026 04:10:00 UTC, "+
		"and the last at 21 Nov 2026 04:13:00 UTC (7 minutes ago).", "<p>Its group has 9 crashes", "!10 minutes ago", "!24.0Mi")
	expectScreen(t, c, "report -o markdown "+name, "8 crashes, the first at 2026-11-21T04:10:00Z, and the last at 2026-11-21T04:13:00Z")
	expectScreen(t, c, "info "+name, "This record has 8 crashes, the first 10 minutes ago, and the last 7 minutes ago. Its group")
}

func TestStackOfAGroupSaysWhetherItIsTheNewest(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Crash("cart", time.Hour, clustertest.Limited)
	newest := c.Crash("cart", time.Minute, clustertest.Limited)
	newest.Status.Summary.Frames[0].Line = 11
	group := " group/" + crashgroup.Name(newest)
	for _, command := range []string{"info", "report"} {
		expectScreen(t, c, command+group, "Stack of the newest crash", "http.c:11")
	}
	c.GroupOf(&c.Crashes[0])
	expectScreen(t, c, "info"+group, "Stack of one of the crashes", "http.c:212")
}

func TestReportOfAGroupHasItsNameAndTimes(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Exit("pay-0", 3*time.Hour, "FATAL")
	c.Exit("pay-0", 2*time.Hour, "FATAL")
	name := crashgroup.Name(c.Exit("pay-0", time.Hour, "FATAL"))
	expectScreen(t, c, "report group/"+name, "<dd>"+name+"</dd>", "written at ", "First crash</dt><dd>21 Nov 2026 01:20:00 UTC",
		"21 Nov 2026 02:20:00 UTC", "Last crash</dt><dd>21 Nov 2026 03:20:00 UTC")
}

func TestReportSaysWhatItLacksOfTheLog(t *testing.T) {
	const omits = "This report omits the log."
	c := clustertest.New(t, Command)
	record := withLog(c, time.Minute, "FATAL")
	for _, name := range []string{record.Name, "group/" + crashgroup.Name(record)} {
		expectScreen(t, c, "report "+name, omits)
		expectScreen(t, c, "report -o markdown "+name, omits)
		expectScreen(t, c, "report --with-log "+name, "!"+omits, "Last 14 lines", "!Whole log")
	}
}

func TestLogLinesStayAsTheyWereLogged(t *testing.T) {
	const line = "FATAL\tgröße of C:\\users is " + `\u00f6`
	c := clustertest.New(t, Command)
	record := withLog(c, time.Minute, line+" \"\u202e\x07\"")
	for _, command := range []string{"info", "report --with-log -o markdown"} {
		expectScreen(t, c, command+" "+record.Name, line+` "\u202e\a"`, `!C:\\`, "!\u202e")
	}
	expectScreen(t, c, "report --with-log "+record.Name, "<code>"+line+` &#34;\u202e\a&#34;`, "!is ö", "!\u202e")
}

func TestNamesShowTheirLettersOnEachScreen(t *testing.T) {
	c := clustertest.New(t, Command)
	frames := []stacktrace.Frame{
		{Function: "maß", File: "/app/größe.py", Line: 4, Language: stacktrace.Python},
		{Function: "a\u202eb\nc", File: "/app/größe.py", Line: 9, Language: stacktrace.Python},
	}
	death := clustertest.Death{Code: 1, Trace: &logtrace.Trace{Error: "KeyError", Frames: frames}}
	record := death.Record(c.Exit("pay-0", time.Hour, "KeyError: 'é'"))
	group := "group/" + crashgroup.Name(record)
	commands := []string{"list", "list --group", "list -o wide"}
	for _, command := range []string{"info", "info --all", "report", "report --with-log", "report -o markdown"} {
		commands = append(commands, command+" pay-0", command+" "+group)
	}
	for _, command := range commands {
		expectScreen(t, c, command, "größe.py:4", "maß", `!\u00`, "!\u202e", "!b\nc")
	}
	expectScreen(t, c, "list -o json", `gr\\u00f6\\u00dfe.py`, "!größe")
}

func TestMemoryChartEndsAtTheLastSample(t *testing.T) {
	c := clustertest.New(t, Command)
	record := clustertest.OOMKill.Record(c.Exit("pay-0", time.Minute, ""))
	usage := &v1alpha1.MemoryUsage{}
	for i, age := range []int64{40_000, 30_000, 10_000} {
		usage.Samples = append(usage.Samples, v1alpha1.MemorySample{MillisecondsBeforeExit: age, Anonymous: int64(i+1) << 20})
	}
	memory.Set(record, usage)
	expectScreen(t, c, "report pay-0", `H75.50V100z"`, "!H100V", `<line class="end"`, "killed, 10 seconds after the last sample")
	expectScreen(t, c, "info pay-0", "0 |"+strings.Repeat(".", 36)+"\n")
}

func TestExitCodeZeroAfterAnErrorGetsNoAdviceForDaemons(t *testing.T) {
	const advice = "use a Job"
	c := clustertest.New(t, Command)
	record := clustertest.Death{Reason: "Completed"}.Record(c.Exit("pay-0", time.Minute, "Starting in the background: done"))
	expectScreen(t, c, "info pay-0", advice)
	record.Spec.Process.Exit.ErrorClass = "ConnectionRefused"
	expectScreen(t, c, "info pay-0", "!"+advice)

	record.Spec.Process.Exit.ErrorClass = ""
	stamp := clustertest.Now.Add(-time.Minute).Format(time.RFC3339) + " stderr "
	c.Logs[record.Name].Text = fmt.Sprintf("%[1]sTraceback (most recent call last):\n"+
		"%[1]s  File \"/srv/engine.py\", line 9, in <module>\n%[1]s    load()\n%[1]sRuntimeError: the weights do not fit\n", stamp)
	expectScreen(t, c, "info pay-0", "weights do not fit", "!"+advice)
}

func TestExitCodeOfEachSignalIsNamedUnlessAKillExplainsIt(t *testing.T) {
	for name, test := range map[string]struct {
		death  clustertest.Death
		ending v1alpha1.Ending
		want   string
	}{
		"pipe":     {clustertest.Death{Code: 141}, "", "Exit code 141 usually follows SIGPIPE."},
		"kill":     {clustertest.Death{Code: 137}, "", "Exit code 137 usually follows SIGKILL."},
		"plain":    {clustertest.Death{Code: 3}, "", "!usually follows"},
		"OOM kill": {clustertest.OOMKill, "", "!usually follows"},
		"probe":    {clustertest.Death{Code: 143}, v1alpha1.EndingLivenessProbe, "!usually follows"},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			record := test.death.Record(c.Exit("pay-0", time.Minute, "preparing"))
			record.Spec.Process.Exit.Ending = test.ending
			expectScreen(t, c, "info pay-0", test.want)
			expectScreen(t, c, "info group/"+crashgroup.Name(record), test.want)
		})
	}
}

func TestFaultAtOnceWithoutOutputCanBeAnIncompleteFile(t *testing.T) {
	const advice = "file may be incomplete"
	for name, test := range map[string]struct {
		milliseconds int64
		log          v1alpha1.LogState
		want         string
	}{
		"at once":     {100, v1alpha1.LogEmpty, advice},
		"later":       {1000, v1alpha1.LogEmpty, "!" + advice},
		"with output": {100, v1alpha1.LogStored, "!" + advice},
		"unknown log": {100, "", "!" + advice},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			record := clustertest.Death{Code: 139}.Record(c.Exit("pay-0", time.Minute, "listening"))
			record.Spec.Process.Exit.RunMilliseconds = test.milliseconds
			record.Status.Log = test.log
			for _, command := range []string{"info pay-0", "report pay-0", "info group/" + crashgroup.Name(record)} {
				expectScreen(t, c, command, test.want, "changed its user")
			}
		})
	}
}
