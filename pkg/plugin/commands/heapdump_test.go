// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

var fullJavaHeap = clustertest.Death{
	Code: 3, Reason: "Error", Trace: &logtrace.Trace{Language: stacktrace.Java, Error: "java.lang.OutOfMemoryError"},
}

// endOrders records the end of the pod orders an hour ago, after a run of five minutes.
func endOrders(c *clustertest.Cluster, death clustertest.Death, log string) *v1alpha1.PodCrash {
	crash := death.Record(c.Crash("orders", time.Hour, clustertest.Limited))
	crash.Status.Log = v1alpha1.LogStored
	c.Logs[crash.Name] = &v1alpha1.PodCrashLog{Text: "2026-11-21T03:20:00Z stdout " + log + "\n"}
	return crash
}

// delayUpload turns the only dump into a record that waits for its upload.
func delayUpload(c *clustertest.Cluster) {
	pending := c.Dumps[0].PodCrash()
	pending.Status.Core = clustertest.Pending
	c.Crashes = append(c.Crashes, *pending)
	c.Dumps = nil
}

func TestDownloadOfAHeapDumpKeepsItsNameAndResumes(t *testing.T) {
	c := clustertest.New(t, Command)
	endOrders(c, fullJavaHeap, "")
	content := clustertest.Noise(200 << 10)
	d := c.HeapDump("orders", time.Hour+time.Second, content)
	file := "app-" + string(d.UID) + "-java_pid1.hprof"
	if err := os.WriteFile(filepath.Join(c.Dir, file+".part"), content[:100<<10], 0o600); err != nil {
		t.Fatal(err)
	}
	c.Expect(0, nil, "download", "orders", "-o", c.Dir)
	if !bytes.Equal(clustertest.Read(t, filepath.Join(c.Dir, file)), content) || strings.Contains(c.Err.String(), "warning") {
		t.Errorf("download must write the heap dump, and not warn of its own crash:\n%s", &c.Err)
	}
	c.Expect(0, nil, "download", "orders", "-o", c.Dir, "--keep-compressed")
	if want := []string{file, file + ".zst"}; !slices.Equal(c.Files(), want) {
		t.Errorf("the directory has %q, want %q", c.Files(), want)
	}
	delayUpload(c)
	c.Expect(4, []string{"download " + d.Name + " --wait"}, "download", "orders", "-o", c.Dir)
}

func TestCommandsForCoresSkipHeapDumps(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := endOrders(c, fullJavaHeap, "").Name
	heap := c.HeapDump("orders", time.Hour+time.Second, nil).Name
	for _, args := range [][]string{
		{"debug", "orders"}, {"debug", heap}, {"debug", crash}, {"download", heap, "--minimal"}, {"compare", heap, "orders"},
	} {
		c.Expect(4, []string{"VisualVM", "kubectl coredump download " + heap}, args...)
	}
	core := c.Dump("orders", 2*time.Hour, []byte("core")).Name
	c.InstallOnly("gdb")
	c.Exec = func(context.Context, cli.Program) error { return nil }
	c.Requests = nil
	c.Run("debug", "orders", "--dir", c.Dir)
	if !strings.Contains(strings.Join(c.Requests, "\n"), core+"/dump") {
		t.Errorf("debug sends %q, want a download of the core %s:\n%s", c.Requests, core, &c.Err)
	}
}

func TestHeapDumpLeadsToItsCrash(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := endOrders(c, fullJavaHeap, "").Name
	fullJavaHeap.Record(c.Crash("orders", time.Minute, clustertest.Limited))
	heap := c.HeapDump("orders", time.Hour+time.Second, nil).Name
	c.Expect(0, []string{"To see its crash, run kubectl coredump info " + crash}, "info", heap)
	if c.Run("report", heap); !strings.Contains(c.Out.String(), "Its crash: <b>"+crash) {
		t.Errorf("the page must name the crash %s:\n%s", crash, &c.Out)
	}
}

func TestOnlyTheDownloadOfACorePointsToDebug(t *testing.T) {
	c := clustertest.New(t, Command)
	core := c.Dump("pay", time.Hour, []byte("core")).Name
	c.HeapDump("orders", time.Hour, []byte("heap"))
	for pod, want := range map[string]bool{"pay": true, "orders": false} {
		c.Expect(0, nil, "download", pod, "-o", c.Dir)
		if strings.Contains(c.Err.String(), "coredump debug ") != want || want && !strings.Contains(c.Err.String(), "debug "+core) {
			t.Errorf("download %s writes %q to standard error, want the command debug: %t", pod, &c.Err, want)
		}
	}
}

func TestHeapDumpDoesNotHideACrash(t *testing.T) {
	c := clustertest.New(t, Command)
	c.HeapDump("orders", time.Minute, nil)
	c.Expect(0, []string{"heap dump (hprof)"}, "list")
	c.Expect(0, []string{"heap dump (hprof), java_pid1.hprof from the volume dumps"}, "info", "orders")
	endOrders(c, fullJavaHeap, "Terminating due to java.lang.OutOfMemoryError: Java heap space")
	for _, command := range []string{"info", "logs", "report -o markdown"} {
		c.Expect(0, []string{"OutOfMemoryError"}, append(strings.Fields(command), "orders")...)
	}
}

func TestInfoEndsWithTheDownloadOfTheHeapDump(t *testing.T) {
	const own = "To download the heap dump"
	for name, test := range map[string]struct {
		death   clustertest.Death
		before  time.Duration // the crash
		pending bool
		purpose string
	}{
		"full heap":   {fullJavaHeap, time.Second, false, own},
		"upload":      {fullJavaHeap, time.Second, true, own},
		"later kill":  {clustertest.OOMKill, 3 * time.Minute, false, own + " from 3 minutes before the crash"},
		"earlier run": {fullJavaHeap, 4 * time.Hour, false, "To download the newest heap dump of the workload, from 5 hours ago"},
	} {
		c := clustertest.New(t, Command)
		group := "group/" + crashgroup.Name(endOrders(c, test.death, ""))
		command := "kubectl coredump download " + c.HeapDump("orders", time.Hour+test.before, nil).Name
		if test.pending {
			delayUpload(c)
			command += " --wait"
		}
		c.HeapDump("orders", 24*time.Hour, nil)
		c.HeapDump("search", time.Hour, nil)
		for _, target := range []string{"orders", group} {
			c.Expect(0, nil, "info", target)
			lines := strings.Split(strings.TrimSpace(c.Out.String()), "\n")
			if want := test.purpose + ", run " + command + " -n shop"; !strings.HasPrefix(lines[len(lines)-1], want) {
				t.Errorf("%s: info %s must end with %q:\n%s", name, target, want, &c.Out)
			}
			for _, other := range []string{"info --all", "info --facts", "report", "report -o markdown"} {
				c.Run(append(strings.Fields(other), target)...)
				if out := c.Out.String(); !strings.Contains(out, command) || strings.Contains(out, "collect-volume") {
					t.Errorf("%s: %s %s must have %q, and no settings:\n%s", name, other, target, command, out)
				}
			}
		}
	}
}

// On a busy node, release 0.4.0 has stored a heap dump with the ID of the previous run.
func TestInfoDoesNotOfferTheHeapDumpOfTheNextRun(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := endOrders(c, fullJavaHeap, "")
	crash.Spec.ContainerID = "containerd://first"
	own := c.HeapDump("orders", time.Hour+time.Second, nil).Name
	c.HeapDump("orders", time.Hour-time.Minute, nil).Spec.ContainerID = crash.Spec.ContainerID
	c.Expect(0, []string{"To download the heap dump, run kubectl coredump download " + own}, "info", crash.Name)
}

func TestHeapDumpIsDescribedWithoutADebugger(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.HeapDump("orders", time.Hour, []byte("JAVA"))
	d.Status.TruncatedReason = "its writer has ended"
	for _, command := range []string{"info", "info --all", "report", "report -o markdown"} {
		c.Run(append(strings.Fields(command), d.Name)...)
		for _, want := range []string{"heap dump (hprof)", "truncated: its writer has ended", "VisualVM", "download " + d.Name} {
			if out := c.Out.String(); !strings.Contains(out, want) || strings.Contains(out, "coredump debug") {
				t.Errorf("%s must have %q, and no debugger:\n%s", command, want, out)
			}
		}
	}
}

func TestInfoSaysHowToGetAHeapDumpOnlyAfterAFullHeap(t *testing.T) {
	const java = "-XX:+HeapDumpOnOutOfMemoryError"
	abort := clustertest.Death{Code: 134, Reason: "Error"}
	for _, test := range []struct {
		death     clustertest.Death
		log, flag string
	}{
		{fullJavaHeap, "", java},
		{abort, "Aborting due to java.lang.OutOfMemoryError: Java heap space", java},
		{abort, "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory", "--heapsnapshot-near-heap-limit"},
		{fullJavaHeap, "java.lang.OutOfMemoryError: unable to create native thread", ""},
		{clustertest.ExitCode, "torch.OutOfMemoryError: CUDA out of memory", ""},
		{clustertest.OOMKill, "", ""},
	} {
		c := clustertest.New(t, Command)
		endOrders(c, test.death, test.log)
		c.Expect(0, []string{test.flag}, "info", "orders")
		if got := strings.Contains(c.Out.String(), "coredump.example.io/collect-volume"); got != (test.flag != "") {
			t.Errorf("after %q, info names the annotation: %t, want the opposite:\n%s", test.log, got, &c.Out)
		}
	}
}

func TestInfoQuotesWhyAHeapDumpStaysInItsVolume(t *testing.T) {
	const refusal = "java_pid1.hprof in the volume dumps is not collected"
	for name, test := range map[string]struct {
		reason, message, want string
		olderDump             bool
	}{
		"refused":       {reason: coredump.FileRefusedReason, message: refusal, want: refusal},
		"refused later": {reason: coredump.FileRefusedReason, message: refusal, olderDump: true, want: refusal},
		"wrong volume":  {reason: coredump.InvalidSettingReason, message: coredump.CollectVolumeAnnotation, want: "An Event"},
		"other setting": {reason: coredump.InvalidSettingReason, message: "max-size", want: "For a heap dump"},
	} {
		c := clustertest.New(t, Command)
		crash := endOrders(c, fullJavaHeap, "")
		if test.olderDump {
			c.HeapDump("orders", 24*time.Hour, nil)
		}
		addEvent(c, crash, test.reason, test.message)
		c.Expect(0, []string{test.want}, "info", "orders")
		if out := c.Out.String(); strings.Contains(out, "An Event") == strings.Contains(out, "For a heap dump") {
			t.Errorf("%s: info must either quote the Event or recommend settings:\n%s", name, out)
		}
	}
}

// addEvent sets the only Event of the pod of a crash.
func addEvent(c *clustertest.Cluster, crash *v1alpha1.PodCrash, reason, message string) {
	c.Events = []corev1.Event{{
		ObjectMeta: clustertest.Meta("event", time.Hour), InvolvedObject: corev1.ObjectReference{UID: types.UID(crash.Spec.PodUID)},
		Reason: reason, Message: message,
	}}
}

func TestInfoQuotesWhyTheCoreOfAnExitStaysInItsVolume(t *testing.T) {
	for file, want := range map[string]string{"core.1": "An Event of the pod says: core.1", "a.hprof": "must mount its part"} {
		c := clustertest.New(t, Command)
		exit := endOrders(c, clustertest.Death{Code: 139, Reason: "Error"}, "")
		exit.Status.Core.Reason = "not-capturing"
		addEvent(c, exit, coredump.FileRefusedReason, file+" in the volume dumps is not collected")
		for _, target := range []string{"orders", "group/" + crashgroup.Name(exit)} {
			c.Expect(0, []string{want}, "info", target)
		}
	}
}

func TestInfoQuotesWhyTheNodeKeptNoCoreFile(t *testing.T) {
	const removed = "No core dump kept: earlier cores of this program fill the node's disk."
	c := clustertest.New(t, Command)
	exit := endOrders(c, clustertest.Death{Code: 139, Reason: "Error"}, "")
	exit.Status.Core.Reason = "not-capturing"
	addEvent(c, exit, coredump.SuppressedReason, removed)
	c.Expect(0, []string{"An Event of the pod says: No core dump kept: earlier"}, "info", "orders")
}
