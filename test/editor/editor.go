// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package editor opens a core with the entries of artifacts/examples/launch.json. No editor runs:
// the package sends the requests of VS Code to the real debuggers.
package editor

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/test/required"
)

// The types of the entries.
const (
	GDB  = "cppdbg"
	LLDB = "lldb-dap"
	Go   = "go"
)

// timeout ends a debugger that does not answer.
const timeout = 3 * time.Minute

// Editor is VS Code with the example in its workspace.
type Editor struct {
	// Repository and Workspace are the directories of this project and of the crashed sources.
	Repository, Workspace string
	// BuildPath replaces /src in the example, unless it is empty.
	BuildPath string
	// Wrapper is a command that starts the debuggers, such as unshare. It is optional.
	Wrapper []string
}

// Place is what an editor must show in a frame of any thread.
type Place struct {
	// Function is a part of the function's name.
	Function string
	// File is a path in the workspace. Source is a part of the frame's line in that file.
	File, Source string
	// Value is a part of the value of Variable, which is an expression.
	Variable, Value string
}

// shown is what a debugger has answered about a Place.
type shown struct {
	file  string
	line  int
	value string
}

// Expect opens a core with the entry of a type, and checks that the editor shows a place.
func (e Editor) Expect(t *testing.T, entryType, core string, want Place) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	open := map[string]func(context.Context, *testing.T, []byte, Place) shown{GDB: e.openGDB, LLDB: e.openLLDB, Go: e.openDelve}
	got := open[entryType](ctx, t, e.entry(t, entryType, core), want)
	content, _ := os.ReadFile(got.file)
	lines := strings.Split(string(content), "\n")
	hasLine := 0 < got.line && got.line <= len(lines) && strings.Contains(lines[got.line-1], want.Source)
	if got.file != filepath.Join(e.Workspace, want.File) || !hasLine {
		t.Errorf("%s shows %s at %s:%d, want the line %q of %s in %s", entryType, want.Function, got.file, got.line, want.Source, want.File, e.Workspace)
	}
	if !strings.Contains(got.value, want.Value) {
		t.Errorf("%s shows %s = %s, want %s", entryType, want.Variable, got.value, want.Value)
	}
	t.Logf("%s: %s:%d, %s = %s", entryType, got.file, got.line, want.Variable, got.value)
}

// entry returns the JSON of the entry of a type, with the values of its variables.
func (e Editor) entry(t *testing.T, entryType, core string) []byte {
	t.Helper()
	example, err := os.ReadFile(filepath.Join(e.Repository, "artifacts", "examples", "launch.json"))
	required.NoError(t, err)
	var file struct {
		Inputs         []struct{ ID string }
		Configurations []json.RawMessage
	}
	required.NoError(t, json.Unmarshal(example, &file))
	if len(file.Inputs) != 1 {
		t.Fatalf("launch.json asks for %v, want only the core", file.Inputs)
	}
	variables := strings.NewReplacer("${input:"+file.Inputs[0].ID+"}", core, "${workspaceFolder}", e.Workspace,
		`"/src"`, `"`+cmp.Or(e.BuildPath, "/src")+`"`)
	for _, entry := range file.Configurations {
		var header struct{ Type string }
		required.NoError(t, json.Unmarshal(entry, &header))
		if header.Type == entryType {
			return []byte(variables.Replace(string(entry)))
		}
	}
	t.Fatalf("launch.json has no entry of type %s", entryType)
	return nil
}

// command returns the command of a debugger that asks no debuginfod server.
func (e Editor) command(ctx context.Context, t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	required.Programs(t, args[0])
	args = slices.Concat(e.Wrapper, args)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "DEBUGINFOD_URLS=")
	return cmd
}

// start starts a debugger, and returns its standard input and output. The caller ends the context
// of the command before the test ends.
func start(t *testing.T, cmd *exec.Cmd) (io.Writer, *bufio.Reader) {
	t.Helper()
	in, err := cmd.StdinPipe()
	required.NoError(t, err)
	out, err := cmd.StdoutPipe()
	required.NoError(t, err)
	required.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return in, bufio.NewReader(out)
}
