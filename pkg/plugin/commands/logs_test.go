// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
)

// expectLog checks the whole standard output of the command logs, and a part of its note.
func expectLog(c *clustertest.Cluster, want, note string, args ...string) {
	c.Helper()
	c.Expect(0, []string{note}, append([]string{"logs"}, args...)...)
	if c.Out.String() != want || (note == "") != (c.Err.Len() == 0) {
		c.Errorf("logs %v prints %q with the note %q, want %q and %q", args, &c.Out, &c.Err, want, note)
	}
}

func TestStoredLogIsShownWithoutItsPod(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := c.Exit("pay-0", time.Hour, "\x1b[31mFATAL\x1b[0m <hunter2>\x1b]0;x\a\u202e")
	const safe = `FATAL <hunter2>\u202e`
	c.Expect(0, []string{crash.Name + "\nexit code 3, 5 minutes after its start\nlog: " + safe + "\n"}, "info", "--all", "pay")
	for _, name := range []string{"pay", "pay-0", crash.Name, "group/" + crashgroup.Name(crash)} {
		expectLog(c, "starting\n"+safe+"\n", "", name)
		c.Expect(0, []string{"\nlog: " + safe + "\n", "kubectl coredump logs "}, "info", "--all", name)
		c.Expect(0, []string{`"lastWords"`, "hunter2"}, "info", name, "--facts")
		for flag, want := range map[string]bool{"-ohtml": false, "--with-log": true} {
			if code := c.Run("report", name, flag); code != 0 || strings.Contains(c.Out.String(), "hunter2") != want {
				t.Errorf("report %s %s exits with %d, want 0, and text from the log only on request", name, flag, code)
			}
		}
	}
	c.Expect(0, []string{"2026-11-21T03:20:00Z starting\n"}, "logs", "pay", "--timestamps")
	c.ExpectFullDisk("logs", "pay")
}

func TestCommandsSayWhyALogIsMissing(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := c.Exit("pay-0", time.Hour, "")
	for state, want := range map[v1alpha1.LogState]string{
		"": "capture.exitLogs", v1alpha1.LogStored: "has expired", v1alpha1.LogSkipped: "stores only some logs",
		v1alpha1.LogEmpty: "no output", v1alpha1.LogRefused: "refused",
	} {
		crash.Status.Log = state
		c.Expect(0, []string{"\nThe log is missing: ", want, "the pod has been deleted."}, "info", "pay")
		c.Expect(4, []string{want}, "logs", "pay")
	}
	crash.Status.Log = v1alpha1.LogSkipped
	c.Exit("pay-0", time.Minute, "FATAL")
	c.Restarted(time.Minute, "FATAL")
	c.Denied = map[string]bool{"get podcrashes/log": true, "get pods/log": true}
	for _, name := range []string{"pay", crash.Name} {
		c.Expect(3, []string{"requires the role view or coredump-downloader"}, "logs", name)
	}
}

func TestPodWithoutARecordMayHaveBeenThinnedOut(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Exit("import-1", time.Hour, "FATAL")
	c.Expect(4, []string{"stored crash is named import-30", "its crash groups can remain"}, "info", "import-30")
	c.Pod("import-30", time.Hour, true)
	c.Expect(4, []string{"has no recorded crashes", "thinned out"}, "logs", "import-30")
}

func TestLogOfADumpNeedsThePermissionToDownload(t *testing.T) {
	c := clustertest.New(t, Command)
	c.AddContext(c.Dump("web", time.Hour, nil), contextarchive.File{Name: contextarchive.LogFile, Data: []byte("bye\n")})
	expectLog(c, "bye\n", "", "web")
	c.Crash("web", time.Minute, clustertest.Limited).Status.Summary = nil
	expectLog(c, "bye\n", "similar crash, 59 minutes earlier", "web")
	c.Denied["dump"] = true
	c.Expect(3, []string{"coredump-downloader"}, "logs", "web")
}

func TestLoopShowsTheNearestLogOfItsGroup(t *testing.T) {
	c := clustertest.New(t, Command)
	first := c.Exit("pay-0", 90*time.Minute, "first").Name
	early := c.Exit("pay-0", 80*time.Minute, "").Name
	late := c.Exit("pay-0", 40*time.Minute, "").Name
	c.Exit("pay-0", 30*time.Minute, "second")
	c.Exit("pay-1", 20*time.Minute, "other pod")
	clustertest.KeyError.Record(c.Exit("pay-0", 11*time.Minute, "other group"))
	c.Exit("pay-0", 10*time.Minute, "")
	c.Exit("pay-2", 5*time.Minute, "")
	expectLog(c, "starting\nfirst\n", "10 minutes earlier.", early)
	expectLog(c, "starting\nfirst\n", "50 minutes earlier.", late) // the second one can be the return of another error
	expectLog(c, "starting\nother pod\n", "15 minutes earlier in pod pay-1.", "pay-2")
	c.Expect(0, []string{"\nlog (similar crash): second\n"}, "info", "pay-0")
	c.Expect(0, []string{"\nlog: second\nThis is the log of a similar crash, 20 minutes earlier."}, "info", "--all", "pay-0")
	delete(c.Logs, first)
	expectLog(c, "starting\nsecond\n", "50 minutes later.", early)
	expectLog(c, "starting\nsecond\n", "has expired", first)
}

func TestLogOfAnotherErrorReplacesNoLog(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Exit("pay-0", 90*time.Minute, "repaired").Status.NewError = true
	before := c.Exit("pay-0", 32*time.Minute, "").Name
	changed := c.Exit("pay-0", 30*time.Minute, "new")
	changed.Status.NewError = true
	after := c.Exit("pay-0", 10*time.Minute, "").Name
	expectLog(c, "starting\nrepaired\n", "58 minutes earlier.", before)
	expectLog(c, "starting\nnew\n", "20 minutes earlier.", after)
	changed.Status.Log = v1alpha1.LogRefused
	for _, name := range []string{changed.Name, after} {
		c.Expect(4, []string{"the pod has been deleted"}, "logs", name)
	}
}

func TestPodGivesOnlyTheLogOfTheRightRun(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := c.Exit("pay-0", time.Hour, "")
	crash.Status.Log = ""
	c.Restarted(time.Hour, "FATAL own")
	expectLog(c, "FATAL own\n", "", crash.Name)
	c.Expect(0, []string{"\nlog: FATAL own\n"}, "info", "pay")
	c.Pods["pay-0"].UID = "another"
	c.Expect(4, []string{"the pod has been deleted"}, "logs", crash.Name)

	gone := []string{"no longer has the log of that run"}
	c.Restarted(time.Hour)
	c.Expect(4, gone, "logs", crash.Name)
	c.Restarted(time.Minute, "FATAL much later")
	c.Expect(4, gone, "logs", crash.Name)
	expectLog(c, "FATAL much later\n", "No record", "pay")

	status := c.Restarted(55*time.Minute, "FATAL permission denied")
	expectLog(c, "FATAL permission denied\n", "similar crash, 5 minutes later", crash.Name)
	crash.Spec.Process.Exit.ErrorClass = "ConnectionRefused"
	c.Expect(4, gone, "logs", crash.Name)
	crash.Spec.Process.Exit.ErrorClass = ""
	status.LastTerminationState.Terminated.ExitCode++
	c.Expect(4, gone, "logs", crash.Name)
}

func TestRestartDuringTheRequestDoesNotChangeTheRun(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := c.Exit("pay-0", time.Hour, "")
	status := c.Restarted(time.Hour, "FATAL own")
	*status = corev1.ContainerStatus{Name: "app", ContainerID: crash.Spec.ContainerID, State: status.LastTerminationState}
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/log") {
			c.Restarted(time.Hour, "FATAL own")
		}
		return false
	}
	expectLog(c, "FATAL own\n", "", crash.Name)
}

func TestRepeatReplacesARemovedLogThatTheStatusStillNames(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := c.Exit("pay-0", time.Hour, "")
	removed := c.Restarted(time.Hour).LastTerminationState
	status := c.Restarted(59*time.Minute, "FATAL again")
	status.State = status.LastTerminationState
	status.ContainerID = status.State.Terminated.ContainerID
	status.LastTerminationState = removed
	expectLog(c, "FATAL again\n", "similar crash", crash.Name)
}
