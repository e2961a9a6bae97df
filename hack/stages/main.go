// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command stages runs the stages of hack/run-stages.sh, and summarizes them at the end:
//
//	stages run DIR NAME COMMAND...   runs a command, and saves its result and its whole log in DIR
//	stages report DIR                prints the times of the stages, the slowest tests, and all failures
//
// Both exit with 1 if a stage has failed. A command finds its name in COREDUMP_STAGE, and must then
// run "go test" with -json.
//
// DIR/NAME.untested gets a line "PACKAGE TEST" if a test or one of its subtests was skipped, or has
// logged "NOT TESTED".
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"time"
)

func main() {
	err := errors.New("usage: stages run DIR NAME COMMAND... | stages report DIR")
	switch args := os.Args[1:]; {
	case len(args) >= 4 && args[0] == "run":
		// Ctrl-C also reaches the command. Its cleanup and its failure must still be recorded.
		signal.Notify(make(chan os.Signal, 1), os.Interrupt)
		err = run(os.Stdout, args[1], args[2], exec.Command(args[3], args[4:]...))
	case len(args) == 2 && args[0] == "report":
		err = report(os.Stdout, args[1])
	}
	if errors.Is(err, errFailed) {
		os.Exit(1)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "stages:", err)
		os.Exit(2)
	}
}

// errFailed means that a stage has failed, and that the output says so.
var errFailed = errors.New("a stage has failed")

// run runs a stage, and prints its progress and its failures to w.
func run(w io.Writer, dir, name string, cmd *exec.Cmd) error {
	log, err := os.Create(filepath.Join(dir, name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	r := newRecorder(name, w, log)
	output, input := io.Pipe()
	cmd.Env = append(cmd.Environ(), "COREDUMP_STAGE="+name)
	cmd.Stdout = input
	cmd.Stderr = input
	cmd.WaitDelay = time.Minute // a process that the command leaves behind must not block the run
	go func() { input.CloseWithError(cmd.Run()) }()

	lines := bufio.NewReader(output)
	for err == nil {
		var line string
		line, err = lines.ReadString('\n')
		r.read(line)
	}
	if err == io.EOF {
		err = nil
	}
	result := r.end(err)
	if state := cmd.ProcessState; state != nil {
		result.CPU = state.UserTime() + state.SystemTime()
	}
	data, err := json.Marshal(result)
	err = errors.Join(err,
		os.WriteFile(filepath.Join(dir, name+".json"), data, 0o644),
		os.WriteFile(filepath.Join(dir, name+".untested"), []byte(strings.Join(r.untested, "")), 0o644))
	if err == nil && len(result.Failures) > 0 {
		return errFailed
	}
	return err
}
