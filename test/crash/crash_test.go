// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

var must = required.NoError

func TestWithPatternRestoresCorePattern(t *testing.T) {
	required.Root(t, "setting core_pattern needs root")
	before := settings(t)
	dir, err := os.MkdirTemp("", marker)
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	program, err := Build(filepath.Join("..", ".."), dir)
	must(t, err)
	err = WithPattern(dir, "core-%e-%t-%p-%s", func() error {
		_, err := Run(dir, program, "1")
		return err
	})
	must(t, err)
	cores, _ := filepath.Glob(filepath.Join(dir, "core-crasher-*-11"))
	if len(cores) != 1 {
		entries, _ := os.ReadDir(dir)
		t.Errorf("cores: %v, want one of crasher with signal 11; files: %v", cores, entries)
	}
	if after := settings(t); after != before || strings.Contains(after, marker) {
		t.Errorf("core_pattern is %q, was %q", after, before)
	}
}

// settings returns the current settings once no other test changes them.
func settings(t *testing.T) (text string) {
	t.Helper()
	err := WithSettings(func() error {
		for _, name := range settingFiles {
			b, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			text += string(b)
		}
		return nil
	})
	must(t, err)
	return text
}

func TestWithSettingsRestoresSettingsAfterError(t *testing.T) {
	required.Root(t, "setting core_pattern needs root")
	before := settings(t)
	failed := errors.New("failed")
	err := WithSettings(func() error {
		return errors.Join(os.WriteFile(patternFile, []byte("/tmp/"+marker+"x/core"), 0), os.WriteFile(settingFiles[1], []byte("7"), 0), failed)
	})
	if !errors.Is(err, failed) {
		t.Errorf("WithSettings = %v, want the error of the function", err)
	}
	if after := settings(t); after != before {
		t.Errorf("the settings are %q, were %q", after, before)
	}
}

const killedEnv = "COREDUMP_TEST_KILLED"

func TestSettingsAreRestoredAfterKill(t *testing.T) {
	if os.Getenv(killedEnv) != "" {
		if _, err := Lock(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, name := range settingFiles {
			must(t, os.WriteFile(name, []byte("1"), 0))
		}
		fmt.Println("changed")
		select {}
	}
	required.Root(t, "setting core_pattern needs root")
	before := settings(t)
	cmd := exec.Command(os.Args[0], "-test.run=^TestSettingsAreRestoredAfterKill$")
	cmd.Env = append(os.Environ(), killedEnv+"=1")
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	if line != "changed\n" {
		t.Fatalf("the child printed %q, %v; want changed", line, err)
	}
	if after := settings(t); after != before { // waits for the watchdog, which holds the lock
		t.Errorf("the settings are %q, were %q", after, before)
	}
}
