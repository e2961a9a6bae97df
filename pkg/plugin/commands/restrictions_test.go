// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

// expectOnly checks that of all texts, the last output has exactly the wanted ones.
func expectOnly(t *testing.T, c *clustertest.Cluster, all []string, want ...string) {
	t.Helper()
	for _, text := range all {
		if wanted := slices.Contains(want, text); strings.Contains(c.Out.String(), text) != wanted {
			t.Errorf("the output must contain %q: %t\n%s", text, wanted, &c.Out)
		}
	}
}

func TestRefusalOfTheKernelHasAdviceWithAndWithoutARecord(t *testing.T) {
	const capability, pids, seccomp, volume = "capabilities.add", "podPidsLimit", "seccompProfile", "volume is full"
	all := []string{capability, pids, seccomp, volume, "Unconfined"}
	for line, want := range map[string]string{
		"exec /httpd: operation not permitted":                      capability,
		"Failed to create thread: Resource temporarily unavailable": pids,
		"pthread_create failed: Operation not permitted":            seccomp,
		"[signal SIGBUS: bus error code=0x2 addr=0x7f pc=0x1]":      volume,
		"chown: Operation not permitted":                            "",
	} {
		c := clustertest.New(t, Command)
		c.Restarted(time.Minute, line)
		c.Expect(4, []string{line}, "info", "pay-0")
		expectOnly(t, c, all, want)
		record := c.Exit("pay-0", time.Minute, line)
		for _, target := range []string{record.Name, "group/" + crashgroup.Name(record)} {
			c.Expect(0, []string{line}, "info", target)
			expectOnly(t, c, all, want)
		}
	}
}

func TestRecordedFaultWithoutACoreNamesItsSignalAndTheOpenCauses(t *testing.T) {
	const signal, user, file, itself = "usually follows SIGABRT", "allow dumps", "allowPrivilegeEscalation: false", "PR_SET_DUMPABLE"
	abort := clustertest.Death{Code: 134, Reason: "Error"}
	for name, test := range map[string]struct {
		death        clustertest.Death
		reason, spec string
		want         []string
	}{
		"deleted pod": {abort, "exited", "", []string{signal, user, file, itself}},
		"root":        {abort, "exited", "securityContext: {runAsUser: 0}", []string{signal, user, file, itself}},
		"user":        {abort, "exited", "securityContext: {runAsUser: 1000}", []string{signal, file, itself}},
		"restricted":  {abort, "exited", "securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false}", []string{signal, itself}},
		"privileged":  {abort, "exited", "securityContext: {privileged: true}", []string{signal, user, itself}},
		"powerless":   {abort, "exited", "securityContext: {capabilities: {drop: [ALL]}, allowPrivilegeEscalation: false}", []string{signal, itself}},
		"can change its user": {abort, "exited", "securityContext: {capabilities: {drop: [ALL], add: [SETUID]}, allowPrivilegeEscalation: false}",
			[]string{signal, user, itself}},
		"mode none":    {abort, crash.ReasonModeNone, "", []string{signal}},
		"mode file":    {abort, crash.ReasonNotCapturing, "", []string{signal}},
		"caught fault": {clustertest.Death{Code: 134, Signal: "SIGABRT"}, "exited", "", nil},
		"no fault":     {clustertest.ExitCode, "exited", "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			end := endWithSpec(t, c, test.death, "", test.spec)
			end.Status.Core.Reason = test.reason
			for _, target := range []string{end.Name, "group/" + crashgroup.Name(end)} {
				c.Expect(0, nil, "info", target)
				expectOnly(t, c, []string{signal, user, file, itself}, test.want...)
			}
		})
	}
}

func TestFaultWithoutARecordOmitsTheReasonsThatTheSpecRulesOut(t *testing.T) {
	const user = "allow dumps in its configuration"
	const escalation, setcap, itself = "allowPrivilegeEscalation: false", "setcap -r", "dumps off"
	const podUser = "securityContext: {runAsUser: 1000}, "
	app := func(security string) string { return "containers: [{name: app, securityContext: {" + security + "}}]" }
	for spec, want := range map[string][]string{
		app(""):                       {user, escalation},
		app("runAsUser: 1000"):        {escalation},
		podUser + app(""):             {escalation},
		podUser + app("runAsUser: 0"): {user, escalation},
		app("privileged: true"):       {user, setcap},

		app("capabilities: {add: [CAP_SYS_ADMIN]}"):                {user, setcap},
		app("runAsNonRoot: true, allowPrivilegeEscalation: false"): {itself},
	} {
		t.Run(spec, func(t *testing.T) {
			c := clustertest.New(t, Command)
			c.Restarted(time.Minute).LastTerminationState.Terminated.ExitCode = 139
			required.NoError(t, yaml.Unmarshal([]byte("{"+spec+"}"), &c.Pods["pay-0"].Spec))
			c.Expect(4, []string{"This exit has no record. Possible reasons:"}, "info", "pay-0")
			expectOnly(t, c, []string{user, escalation, setcap, itself}, append(want, itself)...)
		})
	}
}

// Servers such as HAProxy need root for their start, so runAsUser would break them.
func TestProgramThatDropsRootGetsTheSectionOfTheManual(t *testing.T) {
	const section = "docs/troubleshooting.md#a-setuid-program-leaves-no-dump"
	c := clustertest.New(t, Command)
	c.Restarted(time.Minute).LastTerminationState.Terminated.ExitCode = 139
	c.Expect(4, []string{section}, "info", "pay-0")
	expectWithout(c, "runAsUser")
	if page := clustertest.Read(t, "../../../docs/troubleshooting.md"); !strings.Contains(string(page), "\n## A setuid program leaves no dump\n") {
		t.Errorf("info names %s, want a section that exists", section)
	}
}

func TestFaultWithoutACoreNamesWhatModeFileNeeds(t *testing.T) {
	needs := []string{"subPathExpr", "core_pattern", "docs/troubleshooting.md#a-core-file-is-not-uploaded"}
	for code, want := range map[int32][]string{139: needs, 134: needs, 137: nil, 143: nil, 1: nil} {
		t.Run(fmt.Sprint("no record of ", code), func(t *testing.T) {
			c := clustertest.New(t, Command)
			c.Restarted(time.Minute).LastTerminationState.Terminated.ExitCode = code
			c.Expect(4, []string{"This exit has no record"}, "info", "pay-0")
			expectOnly(t, c, needs, want...)
		})
	}
	for reason, want := range map[string][]string{crash.ReasonNotCapturing: needs, crash.ReasonModeNone: nil, "exited": nil} {
		t.Run("record with "+reason, func(t *testing.T) {
			c := clustertest.New(t, Command)
			end := endWithSpec(t, c, clustertest.Death{Code: 139, Reason: "Error"}, "", "")
			end.Status.Core.Reason = reason
			c.Expect(0, nil, "info", end.Name)
			expectOnly(t, c, needs, want...)
		})
	}
	if page := clustertest.Read(t, "../../../docs/troubleshooting.md"); !strings.Contains(string(page), "\n## A core file is not uploaded\n") {
		t.Errorf("info names %s, want a section that exists", needs[2])
	}
}

func TestKillWithoutARecordOmitsALimitThatMayHaveChanged(t *testing.T) {
	const limit, changed = "512Mi", "limit may have changed"
	for generation, want := range map[int64]string{0: limit, 1: limit, 2: changed} {
		c := clustertest.New(t, Command)
		end := c.Restarted(time.Minute).LastTerminationState.Terminated
		end.ExitCode = clustertest.OOMKill.Code
		end.Reason = clustertest.OOMKill.Reason
		limits := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")}
		c.Pods["pay-0"].Spec.Containers = []corev1.Container{{Name: "app", Resources: corev1.ResourceRequirements{Limits: limits}}}
		c.Pods["pay-0"].Generation = generation
		c.Expect(4, []string{"out of memory"}, "info", "pay-0")
		expectOnly(t, c, []string{limit, changed, "has no limit"}, want)
	}
}

func TestRestrictionIsNamedOnlyBesideItsError(t *testing.T) {
	const (
		hardened = "securityContext: {readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}, resources: {limits: {cpu: 20m}}"
		readOnly = "mkdir /var/lib/nginx: Read-only file system"
		refused  = "chown: /data: Operation not permitted"
		library  = "A program or library needs another version of a library than the container has."
	)
	for _, test := range []struct{ log, spec, want string }{
		{readOnly, hardened, "The container has readOnlyRootFilesystem: true."},
		{refused, hardened, "The container has dropped the capabilities [ALL]."},
		{refused, "securityContext: {capabilities: {drop: [ALL], add: [KILL]}}", "The container has dropped the capabilities [ALL], and added [KILL]."},
		{refused, "securityContext: {privileged: true, capabilities: {drop: [ALL]}}", ""},
		{readOnly, "workingDir: /", ""},
		{readOnly, "", ""},
		{"connect: connection timed out", hardened, ""},
		{"task: /lib64/libc.so.6: version `GLIBC_2.34' not found (required by task)", hardened, library},
		{"curl: symbol lookup error: curl: undefined symbol: curl_url", "", library},
	} {
		c := clustertest.New(t, Command)
		end := endWithSpec(t, c, clustertest.ExitCode, test.log, test.spec)
		end.Spec.Process.Exit.ErrorClass = string(lastwords.ClassOf(test.log))
		c.Logs[end.Name].Lines = []string{test.log}
		c.Expect(0, []string{test.log}, "info", end.Name)
		if got := regexp.MustCompile(`(?m)^(The container has|A program or).*`).FindString(c.Out.String()); got != test.want {
			t.Errorf("after %q with {%s}, info says %q, want %q", test.log, test.spec, got, test.want)
		}
	}
}

func TestOutputOfAProbeDecidesAboutAHangAndTheCPULimit(t *testing.T) {
	const hangs, limit = "\nIf the program hangs, ", "\nThe run, from its start (CPU limit 20m)\n"
	for output, want := range map[string][]string{
		"":                                  {hangs},
		"command timed out":                 {hangs, limit},
		"Client.Timeout exceeded":           {hangs, limit},
		"context deadline exceeded":         {hangs, limit},
		"connect: connection refused":       nil,
		"FATAL: sorry, too many clients":    nil,
		"HTTP probe failed with statuscode": nil,
	} {
		t.Run(output, func(t *testing.T) {
			c := clustertest.New(t, Command)
			end := endWithSpec(t, c, clustertest.Death{Code: 143, Reason: "Error"}, "ready", "resources: {limits: {cpu: 20m}}")
			end.Spec.Process.Exit.Ending = v1alpha1.EndingLivenessProbe
			crash.SetExit(end, nil)
			c.Logs[end.Name].Lines = []string{"Liveness probe failed: " + output}
			c.Expect(0, []string{"probe failed: " + output}, "info", end.Name)
			expectOnly(t, c, []string{hangs, limit, "The container has"}, want...)
		})
	}
}

func TestRefusedThreadOfJavaGetsNoAdviceAboutMemory(t *testing.T) {
	const refusal = "java.lang.OutOfMemoryError: unable to create native thread"
	q := newFullQueue(t, fullJavaHeap, "")
	q.Logs[q.crash.Name].Lines = []string{refusal}
	q.Dumps = nil
	stamp := q.crash.Spec.Process.Time.Format(time.RFC3339) + " stdout "
	q.Logs[q.crash.Name].Text = stamp + "[warning][os,thread] Failed to start thread - pthread_create failed (EAGAIN) for attributes\n" +
		stamp + refusal + "\n"
	q.Expect(0, nil, "info", q.crash.Name)
	expectOnly(t, q.Cluster, []string{"podPidsLimit", "Next step", "heap dump"}, "podPidsLimit")
}

func TestFaultThatAScriptPassesOnOffersItsCore(t *testing.T) {
	const none = "There is no core"
	for name, test := range map[string]struct {
		seconds      int
		kept, denies bool
	}{
		"own core":                {seconds: 15, kept: true},
		"core above the limit":    {seconds: 15},
		"earlier core":            {seconds: 300, kept: true},
		"earlier crash, not kept": {seconds: 300, denies: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newScriptRun(t)
			r.end.ExitCode = 139
			core := r.crash(test.seconds)
			core.Spec.Process.PID = 7
			debug := "run kubectl coredump debug " + core.Name
			var want []string
			if test.kept {
				core.Status.Core = v1alpha1.CoreStatus{State: v1alpha1.CoreStored}
				r.Dumps = append(r.Dumps, v1alpha1.CoreDump{ObjectMeta: core.ObjectMeta, Spec: core.Spec})
				want = append(want, debug)
			}
			if test.denies {
				want = append(want, none)
			}
			exit := clustertest.Death{Code: 139, Reason: "Error"}.Record(r.crash(0))
			exit.Spec.Process.Exit.StartTime = &r.end.StartedAt
			r.Expect(0, []string{"exit code 139"}, "info", exit.Name)
			expectOnly(t, r.Cluster, []string{none, debug}, want...)
		})
	}
}
