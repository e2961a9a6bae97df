// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
)

const (
	corePattern = "/proc/sys/kernel/core_pattern"
	// watched is the watched directory in artifacts/base.
	watched = "/var/coredump"
)

// hostCores returns the directory in which the kernel writes cores with hostPattern.
func hostCores() string { return filepath.Join(dir, "host-cores") }

// hostPattern returns the previous pattern of a local node in the modes pipe and socket.
func hostPattern() string { return hostCores() + "/host-%e-%s-%P" }

// minFree lets the tests run on a machine with little free space, like the thresholds of the
// kubelet in test/cluster.
const minFree = "--min-free=2%"

// exactHourlyLimits is for tests that count the dumps up to an hourly limit. On a busy machine, the
// node handler can miss the default timeout, and corepipe then keeps a dump above the limit.
const exactHourlyLimits = "--answer-timeout=10s"

// mode is a capture mode with its deployment.
type mode struct {
	mode     v1alpha1.CaptureMode
	identity v1alpha1.Identity
	// prefix is the beginning of core_pattern.
	prefix string
	// components are the needed directories in artifacts/components.
	components []string
	// args are additional arguments of the node handler besides --capture.
	args []string
	// pod changes pods for this mode. It is nil if no change is needed.
	pod func(*corev1.Pod)
}

// with returns the mode with additional arguments of the node handler.
func (m mode) with(args ...string) mode {
	m.args = slices.Concat(m.args, args)
	return m
}

// overlay returns the overlay for the deployment.
func (m mode) overlay() cluster.Overlay {
	args := []string{"--capture=" + string(m.mode), minFree, "--max-captures=100"} // several pods of a namespace crash at the same time
	return cluster.Overlay{Args: append(args, m.args...), Components: m.components}
}

// onlyCores returns the mode without the records of exits, and without stored programs.
func (m mode) onlyCores() mode {
	m.components = slices.Concat(m.components, []string{"no-exits"})
	return m.with(noPrograms)
}

const noPrograms = "--store-modules=false"

// file is the mode in which pods mount a directory, as in docs/nodes.md.
var file = mode{
	mode: v1alpha1.CaptureFile, identity: v1alpha1.IdentityClaimed, prefix: watched,
	pod: func(pod *corev1.Pod) {
		c := &pod.Spec.Containers[0]
		for name, field := range map[string]string{"POD_NAME": "metadata.name", "POD_NAMESPACE": "metadata.namespace"} {
			c.Env = append(c.Env, corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: field}}})
		}
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: "coredump", MountPath: watched, SubPathExpr: "$(POD_NAMESPACE)/$(POD_NAME)/" + container})
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{
			Name: "coredump", HostPath: &corev1.HostPathVolumeSource{Path: watched, Type: new(corev1.HostPathDirectory)},
		})
	},
}.onlyCores()

var pipe = mode{mode: v1alpha1.CapturePipe, identity: v1alpha1.IdentityVerified, prefix: "|"}.onlyCores()

var pipeWithExits = mode{mode: v1alpha1.CapturePipe, identity: v1alpha1.IdentityVerified, prefix: "|", args: []string{noPrograms}}

// recommended is the installation of the README: the defaults, and the logs of exits.
var recommended = mode{mode: v1alpha1.CapturePipe, identity: v1alpha1.IdentityVerified, prefix: "|", components: []string{"exit-logs"}}

var socket = mode{mode: v1alpha1.CaptureSocket, identity: v1alpha1.IdentityVerified, prefix: "@@", components: []string{"capture-socket"}}.onlyCores()

// setPattern sets core_pattern like an administrator of the host.
func setPattern(pattern string) error {
	_, err := onNode(`echo "$1" >"$2"`, pattern, corePattern)
	return err
}

// setHostPattern sets a pattern of the host, unless a program receives the dumps.
func setHostPattern() error {
	now, err := nodeFile(corePattern)
	if err != nil || strings.HasPrefix(now, "|") || strings.HasPrefix(now, "@") {
		return err
	}
	return setPattern(hostPattern())
}

// deploy deploys the mode for the following tests. It skips the test if the kernel does not support
// the mode.
func (f *fixture) deploy(t *testing.T, m mode) {
	t.Helper()
	if m.mode == v1alpha1.CaptureSocket {
		modes, _ := nodeFile("/proc/sys/kernel/core_modes")
		if !slices.Contains(strings.Fields(modes), "socket") {
			t.Skip("SKIPPED: this kernel has no coredump sockets (/proc/sys/kernel/core_modes)")
		}
	}
	f.installed = ""
	if err := setHostPattern(); err != nil {
		t.Fatal(err)
	}
	if err := f.deployment.Apply(t.Context(), m.overlay()); err != nil {
		t.Fatalf("apply the overlay: %v\n%s", err, f.handlerLog())
	}
	if m.mode == v1alpha1.CaptureFile { // this setting is up to the administrator of the nodes
		if err := errors.Join(os.Chmod(watched, 0o1777), setPattern(watched+"/core-%e-%t-%p-%s")); err != nil {
			t.Fatal(err)
		}
	}
	await(t, func(context.Context) error {
		pattern, err := nodeFile(corePattern)
		if err == nil && !strings.HasPrefix(pattern, m.prefix) {
			err = fmt.Errorf("core_pattern is %q, want %s…", pattern, m.prefix)
		}
		return err
	})
}

func TestFileModeUploadsDumpsOfPodsWithMount(t *testing.T) {
	shared.deploy(t, file)
	testCrashes(t, file)
	t.Run("opt-out", testOptOutInTheDumpDirectory)
	// The kubelet creates the directories that pods mount. The node handler removes them later.
	left, _ := filepath.Glob(watched + "/[^.]*")
	for _, d := range left {
		if err := os.RemoveAll(d); err != nil {
			t.Error(err)
		}
	}
}

// The node handler has the defaults of its flags.
func TestPipeModeCapturesEveryCrash(t *testing.T) {
	proxy := shared.startStoreProxy(t)
	shared.deploy(t, pipe.with("--store="+proxy.url))
	together(t, pipe, map[string]func(*testing.T, mode){
		"crashes":                        testCrashes,
		"unchanged pods":                 testUnchangedPods,
		"crash is known before its dump": proxy.testCrashIsKnownFirst,
		"passphrase of gpg":              testPassphraseOfGPG,
		"soft limits that keep the core": testSoftLimitsThatKeepTheCore,
		"stacks":                         testStacks,
	})
	testAlone(t, pipe)
	testNoLoss(t, pipe)
	t.Run("crash while the node handler is not running", func(t *testing.T) { testWithoutNodeHandler(t, pipe) })
	t.Run("core has the bytes that the kernel sent", func(t *testing.T) { testSameBytesAsKernel(t, pipe) })
}

func TestSocketModeCapturesEveryCrash(t *testing.T) {
	proxy := shared.startStoreProxy(t)
	shared.deploy(t, socket.with("--store="+proxy.url))
	shared.awaitReady(t)
	together(t, socket, map[string]func(*testing.T, mode){
		"crashes":                        testCrashes,
		"unchanged pods":                 testUnchangedPods,
		"crash is known before its dump": proxy.testCrashIsKnownFirst,
		"passphrase of gpg":              testPassphraseOfGPG,
		"soft limits that keep the core": testSoftLimitsThatKeepTheCore,
	})
	// The mode does not matter for the languages and the plugin. Other pods could delay a snapshot.
	t.Run("snapshots", func(t *testing.T) { testSnapshots(t, socket, map[string]hang{"cpp": deadlock}) })
	testAlone(t, socket)
	testNoLoss(t, socket)
	t.Run("uninstall restores the host after SIGKILL", func(t *testing.T) {
		shared.awaitUploads(t)
		shared.killNodeHandler(t)
		shared.checkHostRestored(t, shared.uninstall(t))
	})
}

// testAlone contains tests that the crashes of other tests would mislead.
func testAlone(t *testing.T, m mode) {
	t.Run("crash of a host process goes to the previous core handler", func(t *testing.T) { testCrashOfHost(t, m) })
	t.Run("hard limit of 0", func(t *testing.T) { testHardLimitOfZero(t, m) })
	t.Run("container inside a pod", func(t *testing.T) { testInnerContainer(t, m) })
	t.Run("container is killed during a snapshot", func(t *testing.T) { testKilledDuringSnapshot(t, m) })
}
