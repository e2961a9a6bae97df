// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package demo

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/test/pty"
	"example.io/coredump/test/required"
)

func TestDemoSaysWhyItHasNoNode(t *testing.T) {
	requireNode(t)
	type scripts map[string]string
	for name, c := range map[string]struct {
		// programs replaces programs of the machine. An empty script removes one.
		programs scripts
		// typed is the input of the terminal. Without it, there is no terminal.
		typed                 string
		running, exit, reason string
	}{
		"no terminal": {},
		"Enter":       {typed: "\n"},
		"no":          {typed: "n\n", reason: "you did not answer yes"},
		"DEMO_EXIT":   {typed: "n\n", exit: "1"},
		"sudo":        {programs: scripts{"id": "echo 1000", "sudo": "true"}},
		"no sudo":     {programs: scripts{"id": "echo 1000"}, reason: "sudo is not installed"},
		"password":    {programs: scripts{"id": "echo 1000", "sudo": "false"}, reason: "sudo needs a password"},
		"no rights":   {programs: scripts{"id": "echo 1000", "sudo": "false"}, typed: "y\n", reason: "sudo failed"},
		"no ip":       {programs: scripts{"ip": ""}, reason: "needs the program ip"},
		"no runc":     {programs: scripts{"apt-get": ""}, reason: "gcc and libseccomp"},
		"old Linux":   {programs: scripts{"uname": "echo 5.4.0"}, reason: "Linux 5.7"},
		"Docker":      {running: "dockerd", reason: "dockerd runs on this machine"},
	} {
		t.Run(name, func(t *testing.T) {
			bin := t.TempDir()
			programs := scripts{
				"id": "echo 0", "uname": "echo 6.1.0", "ip": ":", "mount": ":", "openssl": ":", "apt-get": ":",
			}
			maps.Copy(programs, c.programs)
			for program, script := range programs {
				if script != "" {
					required.NoError(t, os.WriteFile(filepath.Join(bin, program), []byte("#!/bin/sh\n"+script), 0o700))
				}
			}
			for _, program := range []string{"bash", "cat", "grep", "head", "sort"} {
				path, err := exec.LookPath(program)
				required.NoError(t, err)
				required.NoError(t, os.Symlink(path, filepath.Join(bin, program)))
			}
			if c.running != "" {
				runNamed(t, c.running)
			}
			cmd := exec.CommandContext(t.Context(), "../../hack/demo/check-node.sh")
			cmd.Env = []string{"PATH=" + bin, "DEMO_EXIT=" + c.exit}
			if c.typed != "" {
				keyboard, terminal := pty.Open(t, 80)
				defer terminal.Close()
				_, err := keyboard.WriteString(c.typed)
				required.NoError(t, err)
				cmd.Stdin = terminal
			}
			out, err := cmd.Output()
			if starts := err == nil; starts != (c.reason == "") || !strings.Contains(string(out), c.reason) {
				t.Errorf("the check ended with %v and the reason %q, want the reason %q", err, out, c.reason)
			}
		})
	}
}

// runNamed runs a process with a name until the test ends.
func runNamed(t *testing.T, name string) {
	t.Helper()
	cmd := exec.Command("sh", "-c", "printf "+name+" >/proc/$$/comm; echo; read -r line")
	in, err := cmd.StdinPipe()
	required.NoError(t, err)
	out, err := cmd.StdoutPipe()
	required.NoError(t, err)
	required.NoError(t, cmd.Start())
	t.Cleanup(func() {
		in.Close()
		_ = cmd.Wait()
	})
	_, err = out.Read(make([]byte, 1))
	required.NoError(t, err)
}
