// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"os"
	"os/exec"
	"runtime"
)

// Machine is the machine of a node. Tests that use it to reach the node run on both kinds.
type Machine int

const (
	// Local is this machine.
	Local Machine = iota
	// Guest is the virtual machine of hack/vm/run.sh, which must have started this program.
	Guest
)

// Variant returns the name of the machine in hack/vm/variants.sh. It is empty for the default guest
// and for Local.
func (m Machine) Variant() string {
	if m == Local {
		return ""
	}
	return os.Getenv("COREDUMP_VM")
}

// Architecture returns the processor of the machine, as in GOARCH.
func (m Machine) Architecture() string {
	if m.Variant() == "arm64" {
		return "arm64"
	}
	return runtime.GOARCH
}

// Tool returns the name of the program that runs on this machine and is gcc, g++ or gdb for the
// processor of m.
func (m Machine) Tool(name string) string {
	switch {
	case m.Architecture() == runtime.GOARCH:
		return name
	case name == "gdb":
		return "gdb-multiarch"
	}
	return "aarch64-linux-gnu-" + name
}

// Command returns a command that runs as root on the machine.
func (m Machine) Command(ctx context.Context, args ...string) *exec.Cmd {
	if m == Guest {
		return exec.CommandContext(ctx, "guest", args...)
	}
	return exec.CommandContext(ctx, args[0], args[1:]...)
}

// Shell runs a script with the arguments $1, $2 and so on, and returns its standard output. Errors
// contain its standard error.
func (m Machine) Shell(ctx context.Context, script string, args ...string) (string, error) {
	out, err := output(m.Command(ctx, append([]string{"sh", "-ec", script, "sh"}, args...)...))
	return string(out), err
}

// Share makes files of this machine available on m, at the same paths.
func (m Machine) Share(ctx context.Context, paths ...string) error {
	if m == Local {
		return nil
	}
	for _, path := range paths {
		if err := m.install(ctx, path, path); err != nil {
			return err
		}
	}
	return nil
}

// install copies a file of this machine to a path on m. The copy is executable.
func (m Machine) install(ctx context.Context, file, path string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	cmd := m.Command(ctx, "install", "-D", "/dev/stdin", path)
	cmd.Stdin = f
	_, err = output(cmd)
	return err
}
