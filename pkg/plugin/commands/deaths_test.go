// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"flag"
	"fmt"
	"html"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/tools/txtar"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/diff"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
)

var update = flag.Bool("update", false, "write the files in testdata/deaths")

// password is in the log of each death.
const password = "hunter2"

// death adds a death to a cluster, and returns the name that a user would ask about.
type death struct {
	add func(c *clustertest.Cluster) (name string)
	// title and next are parts of the title and of the next step.
	title, next string
}

var deaths = map[string]death{
	"null-pointer": {func(c *clustertest.Cluster) string { return withCore(c).Spec.PodName }, "null pointer in parse", "kubectl coredump debug pay-0.app."},
	"null-pointer-group": {func(c *clustertest.Cluster) string {
		return "group/" + crashgroup.Name(withCore(c).PodCrash())
	}, "null pointer in parse", "kubectl coredump debug pay-0.app."},
	"core-not-kept": {func(c *clustertest.Cluster) string {
		c.Crash("pay-0", time.Hour, clustertest.Limited).Status.Summary = segfault()
		return "pay-0"
	}, "null pointer in parse", ""},
	"deadlock":   {func(c *clustertest.Cluster) string { return c.Deadlock("pay-0", "transfer", time.Hour).Spec.PodName }, "Deadlock in transfer", ""},
	"loop":       {func(c *clustertest.Cluster) string { loop(c); return "statefulset/pay" }, "exit code 3: connection refused", ""},
	"loop-group": {func(c *clustertest.Cluster) string { return "group/" + crashgroup.Name(loop(c)) }, "exit code 3: connection refused", ""},
	"exception": {func(c *clustertest.Cluster) string {
		record := withLog(c, time.Hour, "KeyError: 'price'")
		log := logEndingWith(time.Hour, "Traceback (most recent call last):",
			`  File "/app/mail.py", line 30, in <module>`, `  File "/app/mail.py", line 18, in render`, "KeyError: 'price'")
		c.Logs[record.Name].Text = log
		d := clustertest.KeyError
		d.Trace = lastwords.Trace([]byte(log), record.LastTime())
		return d.Record(record).Spec.PodName
	}, "KeyError in render", ""},
	"oom-kill": {func(c *clustertest.Cluster) string {
		usage := &v1alpha1.MemoryUsage{}
		for i := range int64(32) {
			usage.Samples = append(usage.Samples, v1alpha1.MemorySample{MillisecondsBeforeExit: 280_000 - i*9000, Anonymous: (i + 1) * 16 << 20})
		}
		memory.Set(clustertest.OOMKill.Record(withLog(c, time.Hour, "loading the catalog")), usage)
		return "pay-0"
	}, "out of memory", "raise the limit"},
	"probe": {func(c *clustertest.Cluster) string {
		record := withLog(c, time.Hour, "Liveness probe failed: timed out for "+password)
		record.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: 137, Reason: "Error", Ending: v1alpha1.EndingLivenessProbe}
		crash.SetExit(record, nil)
		return "pay-0"
	}, "liveness probe failed", "If the program hangs"},
	"mode-none": {func(c *clustertest.Cluster) string {
		record := clustertest.Death{Code: 139, Reason: "Error"}.Record(withLog(c, time.Hour, "reading the request"))
		record.Status.Core.Reason = crash.ReasonModeNone
		return "pay-0"
	}, "exit code 139", "capture.mode=pipe adds the stack trace"},
	"no-record": {func(c *clustertest.Cluster) string {
		c.Restarted(time.Minute, "logging in with "+password, "FATAL: DATABASE_URL is not set")
		return "pay-0"
	}, "missing setting", "kubectl coredump status"},
	"no-image": {func(c *clustertest.Cluster) string {
		*c.Restarted(time.Minute) = corev1.ContainerStatus{Name: "app", State: corev1.ContainerState{
			Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: "Back-off pulling image " + password},
		}}
		return "pay-0"
	}, "cannot start: ImagePullBackOff", ""},
	"failed-hook": {func(c *clustertest.Cluster) string {
		cannotStart(c.Pod("pay-0", time.Minute, false), "PostStartHookError", "logging in with "+password)
		return "pay-0"
	}, "cannot start: PostStartHookError", ""},
	"rollout": {func(c *clustertest.Cluster) string { crashingUpdate(c); return cart }, "null pointer in parse", undoCart},
	"rollout-helm-group": {func(c *clustertest.Cluster) string {
		crashingUpdate(c).Deployment.Annotations = map[string]string{"meta.helm.sh/release-name": "shop"}
		return "group/" + crashgroup.Name(&c.Crashes[0])
	}, "null pointer in parse", "helm history shop"},
	"rollout-no-secret": {func(c *clustertest.Cluster) string {
		u := c.RollingUpdate()
		cannotStart(u.New, "CreateContainerConfigError", "secret db not found")
		old := c.Exit(u.Old.Name, time.Hour, "FATAL no schema for "+password)
		clustertest.InPod(u.Old, &old.ObjectMeta, &old.Spec)
		return cart
	}, "cannot start: CreateContainerConfigError", undoCart},
	"rollout-no-image": {func(c *clustertest.Cluster) string {
		cannotStart(c.RollingUpdate().New, "ErrImagePull", "no such tag")
		return cart
	}, "cannot start: ErrImagePull", undoCart},
	"rollout-between-crashes": {func(c *clustertest.Cluster) string {
		p := c.RollingUpdate().New
		s := c.End(p, 1, 20*time.Second, "FATAL no lease for "+password)
		s.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: s.LastTerminationState.Terminated.FinishedAt}}
		s.RestartCount = 5
		s.Ready = true
		p.Status.Conditions[0].Status = corev1.ConditionTrue
		return cart
	}, "exit code 1", undoCart},
	"job-by-hand": {func(c *clustertest.Cluster) string {
		failedJob(c, "by-hand").OwnerReferences = clustertest.OwnedBy("CronJob", "nightly")
		return "cronjob/nightly"
	}, "null pointer in parse", "debug by-hand-0.app."},
	"job-generated": {func(c *clustertest.Cluster) string {
		failedJob(c, "migrate-hrsj7").GenerateName = "migrate-"
		c.Dumps[0].Spec.WorkloadName = "migrate"
		return "job/migrate-hrsj7"
	}, "null pointer in parse", "debug migrate-hrsj7-0.app."},
	"tomcat":         {tomcatWithFullHeap, "liveness probe failed", "coredump download pay-0.app."},
	"dotnet":         {dotNetWithFullHeap, ".NET heap is full", "coredump download pay-0.app."},
	"java-holders":   {javaWithHolders, "Java heap is full", "coredump download pay-0.app."},
	"collected-file": {exitWithFile, "exit code 1: damaged data", "coredump download pay-0.app."},
}

// segfault returns the summary of a crash with a long stack and a second thread.
func segfault() *v1alpha1.CrashSummary {
	s := &v1alpha1.CrashSummary{
		Text: "null pointer in parse (http.c:212)", ErrorKind: v1alpha1.ErrorFault, Code: "address not mapped", Address: "0x0", Threads: 2, Thread: 1,
		Frames:  []v1alpha1.CrashFrame{{Function: "parse", File: "http.c", Line: 212}},
		Stacks:  []v1alpha1.ThreadStack{{Count: 1, ThreadIDs: []int64{8}, Frames: []v1alpha1.CrashFrame{{Function: "idle", File: "pool.c", Line: 9}}}},
		Modules: []v1alpha1.CrashModule{{Path: "/app/server", BuildID: "0123456789abcdef", Start: "0x400000"}},
	}
	for i := range int32(14) {
		s.Frames = append(s.Frames, v1alpha1.CrashFrame{Function: fmt.Sprint("handle", i), File: "server.c", Line: 10 + i})
	}
	return s
}

// logEndingWith returns a log with 12 ordinary lines, one with the password, and the last ones.
func logEndingWith(age time.Duration, last ...string) (log string) {
	stamp := clustertest.Now.Add(-age).Format(time.RFC3339) + " stderr "
	for word := range strings.FieldsSeq("red orange yellow green blue violet black white grey brown pink teal") {
		log += stamp + "loaded the theme " + word + "\n"
	}
	return log + stamp + "logging in with " + password + "\n" + stamp + strings.Join(last, "\n"+stamp) + "\n"
}

func withCore(c *clustertest.Cluster) *v1alpha1.CoreDump {
	d := c.Dump("pay-0", time.Hour, []byte("core"))
	d.Status.Summary = segfault()
	c.AddContext(d, contextarchive.File{Name: contextarchive.LogFile, Data: []byte(logEndingWith(time.Hour, "GET /cart"))})
	return d
}

func withLog(c *clustertest.Cluster, age time.Duration, last string) *v1alpha1.PodCrash {
	record := c.Exit("pay-0", age, last)
	c.Logs[record.Name].Text = logEndingWith(age, last)
	return record
}

// loop adds three crashes of two pods, of which one is ready, and an older crash of another group.
func loop(c *clustertest.Cluster) (newest *v1alpha1.PodCrash) {
	clustertest.KeyError.Record(c.Exit("pay-0", 48*time.Hour, ""))
	for i, age := range []time.Duration{20 * time.Minute, 10 * time.Minute, 40 * time.Second} {
		newest = withLog(c, age, "FATAL cannot connect to postgres: connect ECONNREFUSED 10.0.3.7:5432")
		newest.Spec.PodName = fmt.Sprint("pay-", i%2)
		newest.Spec.PodUID = "uid-of-" + newest.Spec.PodName
		newest.Spec.Process.Exit.ErrorClass = "ConnectionRefused"
		crash.SetExit(newest, nil)
	}
	c.Apps = map[string]any{"statefulsets": []appsv1.StatefulSet{{Namespace: "shop", Name: "pay", Spec: appsv1.StatefulSetSpec{Replicas: new(int32(2))}}}}
	c.Restarted(40 * time.Second)
	ready := c.Pods["pay-0"].DeepCopy()
	ready.Name = "pay-1"
	ready.Status = corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	c.Pods[ready.Name] = ready
	return newest
}

var (
	// invisible matches the parts of a page that are no text, and blocks matches the ends of lines.
	invisible = regexp.MustCompile(`(?s)<head>.*</head>|<script>.*</script>|<svg.*?</svg>|<wbr>|<[^>]*>`)
	blocks    = regexp.MustCompile(`</(p|h1|h2|div|tr|li|pre|summary|header)>`)
)

// answer runs a command for a death, and returns its exit code and its output. Of a page, that is
// the text.
func (d death) answer(t *testing.T, command string, denied ...string) (code int, out, errs string) {
	t.Helper()
	c := clustertest.New(t, Command)
	for _, permission := range denied {
		c.Denied[permission] = true
	}
	args := append(strings.Fields(command), d.add(c))
	if command == overview {
		args = []string{"info"}
	}
	code = c.Run(args...)
	out = c.Out.String()
	if strings.HasPrefix(out, "<!doctype") {
		out = html.UnescapeString(invisible.ReplaceAllString(blocks.ReplaceAllString(out, "\n"), " "))
		out = regexp.MustCompile(` *\n\s*`).ReplaceAllString(strings.TrimSpace(out)+"\n", "\n")
		out = regexp.MustCompile(` +`).ReplaceAllString(out, " ")
	}
	return code, out, c.Err.String()
}

// overview stands for info without a name.
const overview = "overview"

var formats = []string{"info", "info --all", "info --facts", "report -o markdown", "report"}

// Run the test with -update to write the files, and read their changes.
func TestWholeOutputOfEachFormat(t *testing.T) {
	for name, d := range deaths {
		var all txtar.Archive
		commands := append(slices.Clone(formats), overview)
		if strings.HasPrefix(name, "rollout") {
			commands = append(commands, "gate")
		}
		for _, command := range commands {
			code, out, errs := d.answer(t, command)
			all.Files = append(all.Files, txtar.File{Name: fmt.Sprintf("%s (exit code %d)", command, code), Data: []byte(out)})
			if errs != "" {
				all.Files = append(all.Files, txtar.File{Name: "its standard error", Data: []byte(errs)})
			}
		}
		file := "testdata/deaths/" + name + ".txtar"
		got := txtar.Format(&all)
		if *update {
			if err := os.WriteFile(file, got, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if changes := diff.Diff(strings.Split(string(clustertest.Read(t, file)), "\n"), strings.Split(string(got), "\n")); changes != "" {
			t.Errorf("the output (+) differs from %s (-):\n%s", file, changes)
		}
	}
}

func TestEachFormatHasTheTitleAndTheNextStep(t *testing.T) {
	for name, d := range deaths {
		onlyInLog := strings.HasSuffix(d.title, "heap is full")
		for _, command := range formats {
			if onlyInLog && strings.HasPrefix(command, "report") {
				command += " --with-log"
			}
			_, out, _ := d.answer(t, command)
			if !strings.Contains(out, d.title) || !strings.Contains(out, d.next) {
				t.Errorf("%s: %s must print the title %q and the next step %q:\n%s", name, command, d.title, d.next, out)
			}
		}
	}
}

func TestInfoFitsOnOneScreenAndNamesTheCrashOnce(t *testing.T) {
	crashName := regexp.MustCompile(`\.app\.\d{8}t\w+`)
	for name, d := range deaths {
		code, out, _ := d.answer(t, "info")
		ofCrash := code == 0 && !strings.HasSuffix(name, "-group")
		if names := crashName.FindAllString(out, -1); strings.Count(out, "\n") > 30 || ofCrash && !eachOnce(names) {
			t.Errorf("%s: want at most 30 lines, and the name of the crash once:\n%s", name, out)
		}
	}
}

func TestPasswordInALogReachesOnlyUsersWhoMayReadLogs(t *testing.T) {
	for name, d := range deaths {
		for _, command := range append(formats, "report --with-log", "report --with-log -o markdown", "logs", "list", "list --group") {
			var denied []string
			shared := strings.HasPrefix(command, "report") && !strings.Contains(command, "--with-log")
			if !shared {
				denied = []string{"get pods/log", "get podcrashes/log", "get coredumps/dump", "dump"}
			}
			inStatus := name == "no-image" || name == "failed-hook"
			inPod := inStatus && !shared // everyone who can read the pod sees its status
			if _, out, errs := d.answer(t, command, denied...); strings.Contains(out+errs, password) && !inPod {
				t.Errorf("%s: %s without %q prints the password:\n%s%s", name, command, denied, out, errs)
			}
		}
	}
	if _, out, _ := deaths["loop"].answer(t, "info"); !strings.Contains(out, password) {
		t.Errorf("a user who may read logs must see the line with the password:\n%s", out)
	}
}

// eachOnce reports whether there are names, and none repeats.
func eachOnce(names []string) bool {
	return len(names) > 0 && len(slices.Compact(slices.Sorted(slices.Values(names)))) == len(names)
}
