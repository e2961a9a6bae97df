// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package editor

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// cppdbg is an entry for the extension C/C++ of VS Code.
type cppdbg struct {
	MIDebuggerArgs, Program, CoreDumpPath, AdditionalSOLibSearchPath string
	SourceFileMap                                                    map[string]string
	SetupCommands                                                    []struct{ Text string }
}

// commands returns what the extension sends to open a core; see GetInitializeCommands in
// DebuggedProcess.cs of github.com/microsoft/MIEngine.
func (c *cppdbg) commands() []string {
	commands := []string{"-gdb-set target-async on"}
	for _, setup := range c.SetupCommands {
		if !strings.HasPrefix(setup.Text, "-") {
			setup.Text = "-interpreter-exec console " + strconv.Quote(setup.Text)
		}
		commands = append(commands, setup.Text)
	}
	return append(commands, `-interpreter-exec console "set pagination off"`,
		"-gdb-set solib-search-path "+filepath.Dir(c.Program)+":"+c.AdditionalSOLibSearchPath+":",
		"-file-exec-and-symbols "+strconv.Quote(c.Program),
		`-interpreter-exec console "show architecture"`,
		"-target-select core "+c.CoreDumpPath)
}

// sourceOf applies sourceFileMap, which the extension does not pass to gdb.
func (c *cppdbg) sourceOf(path string) string {
	for from, to := range c.SourceFileMap {
		if rest, ok := strings.CutPrefix(path, from+"/"); ok {
			return filepath.Join(to, rest)
		}
	}
	return path
}

// These match parts of gdb's results; see "GDB/MI" in its manual.
var (
	miThread = regexp.MustCompile(`\{id="(\d+)"`)
	miFrame  = regexp.MustCompile(`level="(\d+)",addr="\w+",func="([^"]*)",file="[^"]*",fullname="([^"]*)",line="(\d+)"`)
	miValue  = regexp.MustCompile(`,value="((?:[^"\\]|\\.)*)"`)
)

func (e Editor) openGDB(ctx context.Context, t *testing.T, entry []byte, want Place) shown {
	var c cppdbg
	required.NoError(t, json.Unmarshal(entry, &c))
	in, out := start(t, e.command(ctx, t, append([]string{"gdb", "--interpreter=mi"}, strings.Fields(c.MIDebuggerArgs)...)...))
	for _, command := range c.commands() {
		callMI(t, in, out, command)
	}
	var stacks []string
	for _, thread := range miThread.FindAllStringSubmatch(callMI(t, in, out, "-thread-info"), -1) {
		stack := callMI(t, in, out, "-stack-list-frames --thread "+thread[1]+" 0 1000")
		for _, f := range miFrame.FindAllStringSubmatch(stack, -1) {
			if strings.Contains(f[2], want.Function) {
				line, _ := strconv.Atoi(f[4])
				variable := callMI(t, in, out, fmt.Sprintf("-var-create --thread %s --frame %s - * %q", thread[1], f[1], want.Variable))
				return shown{c.sourceOf(f[3]), line, miValue.FindStringSubmatch(variable)[1]}
			}
		}
		stacks = append(stacks, stack)
	}
	t.Fatalf("gdb shows these stacks, want %s with a line:\n%s", want.Function, strings.Join(stacks, ""))
	return shown{}
}

// callMI sends a command to gdb, and returns its result. An error fails the test.
func callMI(t *testing.T, in io.Writer, out *bufio.Reader, command string) string {
	_, err := fmt.Fprintln(in, command)
	required.NoError(t, err)
	for {
		line, err := out.ReadString('\n')
		if err != nil || strings.HasPrefix(line, "^error") {
			t.Fatalf("gdb answers %s with %s, %v", command, line, err)
		}
		if strings.HasPrefix(line, "^") {
			return line
		}
	}
}
