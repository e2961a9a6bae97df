// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package transcript finds the commands in the console blocks of Markdown documents, and writes new
// output to the documents. It does not run commands.
//
// A session is a console block with commands after "$ ". The comment <!-- test: NAME --> before
// each session names the test that runs it. That test gets the commands from Owned.
package transcript

import (
	"regexp"
	"strings"
)

// Command is a command of a document.
type Command struct {
	// As is the user who runs the command: NAME in the last comment <!-- run as: NAME --> before
	// it.
	As string
	// Test is NAME in the comment <!-- test: NAME --> before its block, or empty.
	Test string
	// Path is the file of the document. Only Owned sets it.
	Path string
	// Line is the command after "$ ", with its continuation lines after "> ".
	Line string
	// Output is the text until the next command or the end of the block.
	Output string

	index      int // among the commands of the document
	start, end int // position of Output in the document
}

var runAs = regexp.MustCompile(`^<!-- run as: ([a-z]+) -->\s*$`)

var testedBy = regexp.MustCompile(`^<!-- test: (\w+) -->\s*$`)

// parseCommands returns the commands of a document in their order.
func parseCommands(document string) (commands []Command) {
	var as, test string
	console := false
	at := 0
	var last *Command
	for line := range strings.Lines(document) {
		start := at
		at += len(line)
		switch {
		case !console:
			if m := runAs.FindStringSubmatch(line); m != nil {
				as = m[1]
			}
			if m := testedBy.FindStringSubmatch(line); m != nil {
				test = m[1]
			}
			console = strings.TrimSpace(line) == "```console"
		case strings.HasPrefix(line, "```"):
			console = false
			last = nil
			test = ""
		case strings.HasPrefix(line, "$ "):
			commands = append(commands, Command{
				As: as, Test: test, Line: strings.TrimSpace(line[2:]), index: len(commands), start: at, end: at,
			})
			last = &commands[len(commands)-1]
		case last != nil && last.Output == "" && strings.HasPrefix(line, "> "):
			last.Line += "\n" + strings.TrimRight(line[2:], "\n")
			last.start = at
			last.end = at
		case last != nil:
			last.Output += line
			last.end = start + len(line)
		}
	}
	return commands
}

// rewrite returns the document with new outputs, one for each command.
func rewrite(document string, outputs []string) string {
	var b strings.Builder
	at := 0
	for i, c := range parseCommands(document) {
		b.WriteString(document[at:c.start] + outputs[i])
		at = c.end
	}
	return b.String() + document[at:]
}

var (
	escapes = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)
	// noise are messages of gdb about the machine: unknown processor registers and missing sources.
	noise = regexp.MustCompile("^(warning: Section `\\.reg-xstate/[0-9]+' in core file too small\\.|warning: Unexpected size of section `\\.reg-xstate/[0-9]+' in core file\\.|(warning: )?[0-9]+\t\\S+: No such file or directory\\.?)$")
)

// Screen returns the content of a terminal after the given output: the last state of progress
// lines, without colors. It omits noise and the empty lines around it.
func Screen(written string) string {
	var lines []string
	for line := range strings.Lines(escapes.ReplaceAllString(written, "")) {
		line = strings.TrimRight(line, "\r\n")
		line = strings.TrimRight(line[strings.LastIndexByte(line, '\r')+1:], " ")
		if noise.MatchString(line) {
			if n := len(lines); n > 0 && lines[n-1] == "" {
				lines = lines[:n-1]
			}
			continue
		}
		lines = append(lines, line)
	}
	if len(lines) == 0 {
		return ""
	}
	return strings.Join(lines, "\n") + "\n"
}
