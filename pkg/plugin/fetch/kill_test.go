// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build linux

package fetch

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
)

// childEnv is an environment variable with a function that the test binary executes instead of the
// tests.
const childEnv = "COREDUMP_FETCH_TEST_CHILD"

func TestMain(m *testing.M) {
	functions := map[string]func() error{"fetch": childFetch, "full disk": childFullDisk, "directory": childDirectory}
	function, ok := functions[os.Getenv(childEnv)]
	if !ok {
		os.Exit(m.Run())
	}
	if err := function(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// child returns a command that executes a function of TestMain in another process.
func child(t *testing.T, function string, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(append(os.Environ(), childEnv+"="+function), env...)
	cmd.Stderr = os.Stderr
	return cmd
}

func childFetch() error {
	var d Dump
	if err := json.Unmarshal([]byte(os.Getenv("DUMP")), &d); err != nil {
		return err
	}
	root, err := os.OpenRoot(os.Getenv("DIR"))
	if err != nil {
		return err
	}
	o := testOptions()
	client := &http.Client{}
	_, err = File(context.Background(),
		&Object{Client: client, RangeURL: os.Getenv("URL"), StreamURL: os.Getenv("URL")}, d, root, o)
	return err
}

func TestKilledDownloadResumes(t *testing.T) {
	const kills, sent, frame = 3, 12 << 20, 256 << 10
	content := randomBytes(40<<20, 4)
	object := compress(t, content, frame)
	s := newServer(t, object)
	dir := newDir(t)
	encoded, err := json.Marshal(dumpOf(content, object, true))
	if err != nil {
		t.Fatal(err)
	}
	for i := range kills + 1 {
		cmd := child(t, "fetch", "DUMP="+string(encoded), "DIR="+dir.path, "URL="+s.http.URL)
		started := make(chan *os.Process, 1)
		s.stopAfter(sent, sync.OnceFunc(func() { _ = (<-started).Kill() }))
		if i == kills {
			s.set(func() { s.beforeWrite = nil })
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		started <- cmd.Process
		err := cmd.Wait()
		if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); !ok || status.Signaled() != (i < kills) {
			t.Fatalf("call %d: %v", i+1, err)
		}
	}
	dir.wantOnly("x.core", content)
	if repeated := s.sent.Load() - int64(len(object)); repeated > kills*lost(testOptions(), frame) {
		t.Errorf("sent %d of %d bytes again", repeated, len(object))
	}
}
