// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package platforms

import (
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// withCores is the installation of examples/kind.yaml, which has the default mode pipe.
const withCores = "--set=quickStart.enabled=true,capture.exitLogs=true"

// TestKindWithTwoNodesLeavesTheCoreHandler installs mode pipe on nodes whose corepipe the kernel
// cannot start, because it is not in the root of the machine.
func TestKindWithTwoNodesLeavesTheCoreHandler(t *testing.T) {
	c, machine := startOnSharedKernel(t, platform{socket: containerdSocket, twoNodes: true})
	c.install(t, withCores)

	c.step(t, "each node says why it has no cores", func(t *testing.T) {
		for _, node := range c.nodes {
			await(t, "a Warning Event of "+node+" that names the reason", c.prints(warningsOf(node), `(?m)^CoreDump.*node is a container`))
			if warnings := c.mustRun(t, warningsOf(node)); strings.Contains(warnings, "SELinux") {
				t.Errorf("the Events of %s blame SELinux, which is not the reason:\n%s", node, warnings)
			}
		}
		machine.checkSettings(t, "after the installation")
	})
	c.step(t, "six deaths are explained", func(t *testing.T) {
		c.checkDeaths(t)
		await(t, "the core handler of the machine to get the crash of sleep", machine.received("sleep"))
	})
	c.step(t, "a loop on both nodes has one group", func(t *testing.T) {
		c.mustRun(t, "kubectl create --filename="+testdata+"/loop.yaml")
		c.mustRun(t, "kubectl rollout status deployment/loop --timeout="+waitTimeout.String())
		const columns = ":spec.workload,:status.count,:status.nodes[*].name,:status.nodes[*].count"
		await(t, "one group with three crashes on each node", c.prints("kubectl get crashgroups --no-headers --output=custom-columns="+columns,
			`\A\S*loop +6 +(node-1,node-2|node-2,node-1) +3,3\n\z`))
	})
	c.step(t, "uninstall leaves the settings", func(t *testing.T) {
		machine.checkSettings(t, "after the crashes")
		c.uninstall(t)
		machine.checkSettings(t, "after helm uninstall")
	})
}

// TestKindExampleKeepsItsCores starts a node with the mounts of examples/kind.yaml.
func TestKindExampleKeepsItsCores(t *testing.T) {
	c, machine := startOnSharedKernel(t, platform{socket: containerdSocket, mounts: mountsOfExample(t)})
	c.install(t, withCores)
	await(t, "the node handler to install corepipe", func(context.Context) error {
		if settings := kernelSettings(t); !strings.Contains(settings, "corepipe") {
			return fmt.Errorf("the kernel settings are %s", settings)
		}
		return nil
	})
	c.checkCore(t)
	c.uninstall(t)
	machine.checkSettings(t, "after helm uninstall")
}

// checkCore downloads the core of a crash.
func (c *nested) checkCore(t *testing.T) {
	t.Helper()
	c.createPods(t, "shop")
	cores := filepath.Join(c.dir, "cores")
	await(t, "the core of the pod crash", c.prints("kubectl coredump download crash --namespace=shop --output="+cores))
	files, _ := filepath.Glob(filepath.Join(cores, "*.core"))
	if len(files) != 1 {
		t.Fatalf("download has written %q, want one core", files)
	}
	file, err := elf.Open(files[0])
	required.NoError(t, err)
	defer file.Close()
	if file.Type != elf.ET_CORE {
		t.Errorf("the download has the type %s, want a core", file.Type)
	}
}

// mountsOfExample returns the directories that examples/kind.yaml shares with the machine.
func mountsOfExample(t *testing.T) (dirs []string) {
	t.Helper()
	text, err := os.ReadFile("../../artifacts/examples/kind.yaml")
	required.NoError(t, err)
	var example struct {
		Nodes []struct {
			ExtraMounts []struct{ HostPath, ContainerPath string }
		}
	}
	required.NoError(t, yaml.Unmarshal(text, &example))
	if len(example.Nodes) != 1 {
		t.Fatalf("kind.yaml has %d nodes, want 1", len(example.Nodes))
	}
	for _, m := range example.Nodes[0].ExtraMounts {
		if m.HostPath != m.ContainerPath {
			t.Fatalf("kind.yaml mounts %s at %s, want the same path", m.HostPath, m.ContainerPath)
		}
		dirs = append(dirs, m.HostPath)
	}
	return dirs
}

// uninstall removes the chart, and waits until no node handler can change a setting.
func (c *nested) uninstall(t *testing.T) {
	t.Helper()
	c.mustRun(t, "helm uninstall coredump --timeout="+waitTimeout.String()+system)
	await(t, "the node handlers to end", c.prints("kubectl get pods --output=name"+nodeHandlers, `\A\z`))
}

// foreignHandler is the core handler of the machine, like systemd-coredump on a laptop.
type foreignHandler struct {
	// dir gets a file with the name of each crashed program.
	dir string
	// settings is the result of kernelSettings with this handler.
	settings string
}

// startOnSharedKernel starts a cluster with a volume, whose nodes can change the kernel settings.
// It then installs a foreignHandler. The settings are restored when the test or its process ends.
func startOnSharedKernel(t *testing.T, p platform) (*nested, foreignHandler) {
	t.Helper()
	programs(t, p) // skips the test before it waits for the lock
	kerneltest.Configure(t, "", kerneltest.Get(t, "kernel/core_pipe_limit"))
	for _, dir := range p.mounts {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			cannotRun(t, dir+" exists, and may belong to an installation")
		}
	}
	h := foreignHandler{dir: kerneltest.Dir(t)}
	p.cores = true
	c := start(t, p) // first, because the nodes also restore the settings that they find
	c.addVolume(t)
	script := filepath.Join(h.dir, "handler")
	required.NoError(t, os.WriteFile(script, []byte("#!/bin/sh\n: >\"${0%/*}/$1.crashed\"\n"), 0o755))
	kerneltest.Set(t, "kernel/core_pattern", "|"+script+" %e")
	kerneltest.Set(t, "kernel/core_pipe_limit", "16")
	h.settings = kernelSettings(t)
	return c, h
}

func kernelSettings(t *testing.T) string {
	t.Helper()
	var settings []string
	for _, name := range []string{"kernel/core_pattern", "kernel/core_pipe_limit", "fs/suid_dumpable"} {
		settings = append(settings, name+"="+kerneltest.Get(t, name))
	}
	return strings.Join(settings, ", ")
}

// checkSettings checks that the handler is installed. A node handler can replace it for a moment,
// to test whether the kernel starts corepipe.
func (h foreignHandler) checkSettings(t *testing.T, when string) {
	t.Helper()
	await(t, "the original kernel settings "+when, func(context.Context) error {
		if got := kernelSettings(t); got != h.settings {
			return fmt.Errorf("they are %s; want %s", got, h.settings)
		}
		return nil
	})
}

// received returns a check that the handler has got a crash of a program.
func (h foreignHandler) received(program string) func(context.Context) error {
	return func(context.Context) error {
		_, err := os.Stat(filepath.Join(h.dir, program+".crashed"))
		return err
	}
}
