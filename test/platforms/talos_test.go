// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package platforms

import (
	"os"
	"strings"
	"testing"

	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// TestTalosKeepsItsCoresWithAPresetPattern imitates Talos 1.14, whose pods have their own PID and
// mount namespace. The kernel accepts no socket in core_pattern from there. The test shares the
// directory of the socket with the machine, because the kernel looks for it in the machine's root.
func TestTalosKeepsItsCoresWithAPresetPattern(t *testing.T) {
	const pattern = "@@/run/coredump/core.sock"
	if modes, _ := os.ReadFile("/proc/sys/kernel/core_modes"); !strings.Contains(string(modes), "socket") {
		t.Skip("=== SKIPPED, NOT PASSED: this kernel has no coredump sockets ===")
	}
	c, _ := startOnSharedKernel(t, platform{socket: containerdSocket, mounts: []string{"/run/coredump"}})
	if out, err := c.runOn(t.Context(), "node-1", "sh", "-c", "echo "+pattern+" >/proc/sys/kernel/core_pattern"); err == nil {
		t.Fatalf("the node can set a socket, want the kernel to refuse it as on Talos:\n%s", out)
	}
	kerneltest.Set(t, "kernel/core_pattern", pattern) // as the machine configuration does
	c.install(t, withCores+" --values="+chart+"/presets/talos.yaml")
	c.checkCore(t)
	required.NoError(t, c.prints("kubectl coredump info crash --namespace=shop", `SIGSEGV`)(t.Context()))
	required.NoError(t, c.prints("kubectl coredump status", `1 of 1 store cores and exits \(mode socket\)`)(t.Context()))
	c.uninstall(t)
	if got := kerneltest.Get(t, "kernel/core_pattern"); got != "core" {
		t.Errorf("after helm uninstall, core_pattern is %q, want the default of the kernel", got)
	}
}
