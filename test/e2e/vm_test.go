// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e && vm

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/test/required"
)

// The names of the tests for the virtual machine end with InVM, by which the Makefile selects them.

// The other tests prove nothing about such nodes if the guest loses one of these properties.
func TestNodeIsLikeThoseOfUsersInVM(t *testing.T) {
	f := &shared
	f.deploy(t, pipe)
	if !strings.Contains(f.before, "systemd-coredump") {
		t.Errorf("the previous core handler is not systemd-coredump:\n%s", f.before)
	}
	handlers := nodeHandlers()
	if len(handlers) != 1 {
		t.Fatalf("node handlers %v, want 1", handlers)
	}
	const securityLabel = `cat "/proc/$1/attr/current"`
	properties := map[string]string{
		`cat "/proc/$1/cgroup"`:                   "0::/kubepods.slice/",
		securityLabel:                             "cri-containerd.apparmor.d (enforce)",
		`cat "` + cgroupOf + `/memory.oom.group"`: "1",
	}
	switch f.machine.Variant() {
	case "linux-5.10":
		properties["uname -r"] = "5.10."
	case "selinux":
		properties["getenforce"] = "Enforcing"
		properties[securityLabel] = "system_u:system_r:spc_t:"
	case "arm64":
		properties["uname -m"] = "aarch64"
	}
	for script, want := range properties {
		if got, err := onNode(script, handlers[0]); !strings.HasPrefix(got, want) {
			t.Errorf("%s prints %q (%v) for the node handler, want %q", script, got, err, want)
		}
	}
}

// cgroupOf is, in a shell script, the directory of the cgroup of process $1.
const cgroupOf = `/sys/fs/cgroup$(cut -d: -f3 /proc/$1/cgroup)`

func TestCrashesAreCapturedInVM(t *testing.T) {
	shared.deploy(t, pipe)
	testCrashes(t, pipe)
	testUnchangedPods(t, pipe)
	testAlone(t, pipe)
}

func TestSnapshotsAreTakenInVM(t *testing.T) {
	shared.deploy(t, pipe)
	shared.awaitReady(t)
	ns, user := testSnapshots(t, pipe, map[string]hang{"cpp": deadlock})
	t.Run("AppArmor profile without a signal rule", func(t *testing.T) { shared.testSnapshotWithAppArmor(t, ns, user) })
}

// The profile forbids the process to send signals, and to trace or be traced by confined programs.
func (f *fixture) testSnapshotWithAppArmor(t *testing.T, ns, user string) {
	if f.machine.Variant() == "selinux" {
		t.Skip("SKIPPED, NOT PASSED: VM=selinux has no AppArmor; the default machine runs this test")
	}
	profile := "files-only"
	allow := func(rules string) {
		_, err := onNode(`echo "profile $1 flags=(attach_disconnected) { $2 }" | apparmor_parser --replace`, profile, rules)
		required.NoError(t, err)
	}
	allow("file, network,")
	defer allow("file, network, signal,") // otherwise the kubelet could never end the pod
	pod := hanging(ns, "confined", deadlock.image, deadlock.command...)
	pod.Spec.SecurityContext.AppArmorProfile = &corev1.AppArmorProfile{Type: corev1.AppArmorProfileTypeLocalhost, LocalhostProfile: &profile}
	pod = f.create(t, pipe, pod)
	f.checkSnapshot(t, user, pod, deadlock)
	f.checkThreadIDs(t, user, pod)
	pid, err := processOf(pod, "deadlock")
	required.NoError(t, err)
	if got, err := nodeFile(fmt.Sprintf("/proc/%d/attr/current", pid)); !strings.HasPrefix(got, profile+" (enforce)") {
		t.Errorf("the process has the profile %q (%v), want %s", got, err, profile)
	}
}

func TestOOMKillDuringDumpIsMarkedInVM(t *testing.T) {
	shared.deploy(t, pipe)
	testKilledDuringDump(t, pipe, 96, `group=`+cgroupOf+`
		echo 1M >"$group/memory.max"
		grep "^oom_kill [1-9]" "${group%/*}/memory.events"`)
}

// The following tests share one upgrade of the chart. The uninstallation comes last, which saves
// another installation.

func TestOOMKillOfWorkerIsExplainedInVM(t *testing.T) {
	shared.deploy(t, pipeWithExits)
	testOutOfMemory(t, map[string]growth{"c-worker": shared.growths(t)["c-worker"]})
}

// systemd-sysctl runs again after upgrades of packages, and writes the pattern of systemd-coredump.
func TestCaptureResumesAfterSystemdSysctlInVM(t *testing.T) {
	f := &shared
	f.deploy(t, pipeWithExits)
	f.awaitReady(t)
	ns := f.namespace(t, "sysctl")
	user := f.user(t, ns)
	before := f.metrics(t)
	_, err := onNode(`systemctl restart systemd-sysctl`)
	required.NoError(t, err)
	f.awaitCount(t, before, `coredump_nodehandler_host_drift_total{setting="core_pattern"}`, 1)
	pod := f.create(t, pipeWithExits, crashing(ns, "after", "/crash"))
	checkCore(t, f.download(t, user, f.awaitDump(t, pipeWithExits, user, pod)), 1, 1)
}

func TestDumpInSpoolSurvivesRebootInVM(t *testing.T) {
	f := &shared
	f.deploy(t, pipeWithExits)
	ns := f.namespace(t, "reboot")
	user := f.user(t, ns)
	settings := hostSettings()
	f.checkWaitingDumpSurvives(t, pipeWithExits, user, crashing(ns, "before", "/crash", "-m", "16"), func(t *testing.T) {
		await(t, func(context.Context) error { // corepipe outlives the process
			_, err := onNode(`! ls "$1"/.spool/incoming | grep . >&2`, watched)
			return err
		})
		ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
		defer cancel()
		required.NoError(t, f.node.Reboot(ctx))
	})
	await(t, func(context.Context) error {
		if now := hostSettings(); now != settings {
			return fmt.Errorf("the kernel settings are\n%swant those before the reboot:\n%s", now, settings)
		}
		return nil
	})
}

func TestUninstallRestoresSystemdCoredumpInVM(t *testing.T) {
	f := &shared
	f.deploy(t, pipeWithExits)
	f.killNodeHandler(t)
	f.checkHostRestored(t, f.uninstall(t))
}
