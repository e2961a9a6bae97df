// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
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
	const signal, user, file, itself = "usually follows SIGABRT", "runAsUser", "allowPrivilegeEscalation: false", "PR_SET_DUMPABLE"
	abort := clustertest.Death{Code: 134, Reason: "Error"}
	for name, test := range map[string]struct {
		death        clustertest.Death
		reason, spec string
		want         []string
	}{
		"deleted pod":  {abort, "exited", "", []string{signal, user, file}},
		"root":         {abort, "exited", "securityContext: {runAsUser: 0}", []string{signal, user, file}},
		"user":         {abort, "exited", "securityContext: {runAsUser: 1000}", []string{signal, file}},
		"restricted":   {abort, "exited", "securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false}", []string{signal, itself}},
		"privileged":   {abort, "exited", "securityContext: {privileged: true}", []string{signal, user}},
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
	const user = "runAsUser, and remove the user from its configuration"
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
			expectOnly(t, c, []string{user, escalation, setcap, itself}, want...)
		})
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
