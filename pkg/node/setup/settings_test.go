// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/linux/corename"
	"example.io/coredump/test/required"
)

var must = required.NoError

func TestMain(m *testing.M) {
	if operation := os.Getenv("COREDUMP_TEST_CONTAINER"); operation != "" {
		if err := runInContainer(operation, os.Getenv("COREDUMP_TEST_DIR")); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	if base := os.Getenv("COREDUMP_TEST_HOST"); base != "" {
		if err := install(settingsIn(base), os.Getenv("COREDUMP_TEST_VERSION")); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// settingsIn returns the Settings of a simulated host below a directory.
func settingsIn(base string) *Settings {
	return &Settings{
		Dir: filepath.Join(base, "opt", "coredump"), HostDir: "/opt/coredump", Socket: "/run/coredump/core.sock",
		ProcSys: filepath.Join(base, "sys"), Namespaces: filepath.Join(base, "none"),
	}
}

// newSettings returns the Settings of a new simulated host with the given values.
func newSettings(t *testing.T, values Values) *Settings {
	t.Helper()
	base := t.TempDir()
	t.Setenv("TMPDIR", t.TempDir()) // for the programs of install
	for _, d := range []string{"opt", "sys/kernel/random", "sys/fs"} {
		must(t, os.MkdirAll(filepath.Join(base, d), 0o755))
	}
	s := settingsIn(base)
	for k, v := range values {
		set(t, s, k, v)
	}
	set(t, s, "kernel/random/boot_id", "0b3c1f2e-0000-4000-8000-000000000001")
	return s
}

func set(t *testing.T, s *Settings, k Sysctl, value string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(s.ProcSys, string(k)), []byte(value+"\n"), 0o644))
}

// values returns the current values.
func values(t *testing.T, s *Settings) Values {
	t.Helper()
	st, err := s.state()
	must(t, err)
	return st.current
}

// tree returns the mode and a checksum of each file below a directory.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil || d.IsDir() {
			all[name] = info.Mode().String()
			return err
		}
		b, err := os.ReadFile(name)
		if strings.Contains(name, "/sys/") { // only the first line of a setting matters
			b, _, _ = bytes.Cut(b, []byte("\n"))
		}
		all[name] = info.Mode().String() + fmt.Sprintf(" %x", sha256.Sum256(b))
		return err
	})
	must(t, err)
	return all
}

func TestInvalidOriginalFileCountsAsLost(t *testing.T) {
	for _, content := range []string{"", "{", `{"bootID":"x"}`, `{"bootID":"","values":{"kernel/core_pattern":"x"}}`, "null", `[]`} {
		s := newSettings(t, before)
		must(t, install(s, "1"))
		must(t, os.WriteFile(filepath.Join(s.Dir, OriginalFile), []byte(content), 0o600))
		o, err := s.original()
		if err != nil || !o.Lost || o.Values[CorePattern] != "core" {
			t.Errorf("Original of %q = %v, %v; want Lost and the pattern core", content, o, err)
		}
		if _, err := s.Uninstall(); err != nil {
			t.Fatal(err)
		}
		if now := values(t, s); now[CorePattern] != "core" || now[CorePipeLimit] != "0" {
			t.Errorf("original %q: settings = %v, want the pattern core and a pipe limit of 0", content, now)
		}
	}
}

func TestUnusablePathsAreRefused(t *testing.T) {
	s := newSettings(t, before)
	s.HostDir = "/" + strings.Repeat("d", 128-len("|//corepipe-0123456789ab "+capture.Specifiers))
	if _, err := s.Install("/bin/true", nil); err == nil || !strings.Contains(err.Error(), "128 bytes") {
		t.Errorf("Install = %v, want an error about 128 bytes", err)
	}
	s.HostDir = s.HostDir[:len(s.HostDir)-1]
	if pattern, err := s.Install("/bin/true", nil); err != nil || len(pattern) != corename.MaxPattern {
		t.Errorf("Install = a pattern of %d bytes, %v; want %d bytes", len(pattern), err, corename.MaxPattern)
	}
	for _, path := range []string{"core.sock", "/run/../core.sock", "/run/a b", "/run/%p", "/" + strings.Repeat("s", 107), "/run//x"} {
		if _, err := socketPattern(path); err == nil {
			t.Errorf("%q is accepted", path)
		}
	}
}

func TestPatternOfFormerSocketIsRestored(t *testing.T) {
	s := newSettings(t, before)
	pattern, err := socketPattern(s.Socket)
	must(t, err)
	_, err = s.apply(Values{CorePattern: pattern}, false)
	must(t, err)
	s.Socket = "/run/other.sock"
	if _, err := s.Uninstall(); err != nil {
		t.Error(err)
	}
	if now := values(t, s); !maps.Equal(now, before) {
		t.Errorf("%v, want %v", now, before)
	}
}

func TestForeignPatternIsNotApplied(t *testing.T) {
	s := newSettings(t, before)
	if _, err := s.apply(Values{CorePattern: "/cores/core"}, true); err == nil {
		t.Error("applied a pattern that cannot be distinguished from one of the host")
	}
}

func TestDirectoryWritableByOthersIsRefused(t *testing.T) {
	s := newSettings(t, before)
	must(t, os.Mkdir(s.Dir, 0o700))
	must(t, os.Chmod(s.Dir, 0o777))
	if err := install(s, "1"); err == nil {
		t.Error("the directory is accepted")
	}
}

func TestHostThatForbidsDumpsIsNotChanged(t *testing.T) {
	s := newSettings(t, Values{CorePattern: "|/bin/false", CorePipeLimit: "0", SuidDumpable: "0"})
	was := tree(t, s.ProcSys)
	if err := install(s, "1"); !errors.Is(err, ErrForbidden) || !strings.Contains(err.Error(), `"|/bin/false"`) {
		t.Errorf("install = %v, want ErrForbidden with the current pattern", err)
	}
	if now := tree(t, s.ProcSys); !maps.Equal(now, was) {
		t.Errorf("settings = %v, want the unchanged %v", now, was)
	}
	if _, err := s.Uninstall(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(s.Dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory was not removed: %v", err)
	}
}
