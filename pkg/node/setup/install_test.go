// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/corestack"
)

// writePrograms writes files that represent a version of corepipe and corestack. It returns the
// path of corepipe.
func writePrograms(dir, version string) (string, error) {
	name := filepath.Join(dir, "corepipe-"+version)
	for _, program := range []string{name, corestack.PathFor(name)} {
		if err := os.WriteFile(program, []byte(strings.Repeat(program+"\n", 20000)), 0o755); err != nil {
			return "", err
		}
	}
	return name, nil
}

// install installs a version like the node handler does when it starts.
func install(s *Settings, version string) error {
	source, err := writePrograms(os.TempDir(), version)
	if err != nil {
		return err
	}
	before, err := s.original()
	if err != nil {
		return err
	}
	pattern, err := s.Install(source, fmt.Appendf(nil, "{%q: %q}\n", version, before.Values[CorePattern]))
	if err != nil {
		return err
	}
	old, err := s.read(CorePattern)
	if err != nil {
		return err
	}
	if _, err := s.apply(Values{CorePattern: pattern, CorePipeLimit: "16", SuidDumpable: "2"}, false); err != nil {
		return err
	}
	return s.prune(pattern, old)
}

func TestUninstallRestoresHost(t *testing.T) {
	s := newSettings(t, before)
	base := filepath.Dir(s.ProcSys)
	was := tree(t, base)
	for _, version := range []string{"1", "1", "2", "3"} {
		must(t, install(s, version))
		if got := values(t, s); got[CorePipeLimit] != "16" || got[SuidDumpable] != "2" || !s.installed(got[CorePattern]) {
			t.Fatalf("after the installation: %v", got)
		}
	}
	if err := os.WriteFile(filepath.Join(s.Dir, capture.LogTimeFile), nil, 0o600); err != nil { // as corepipe does
		t.Fatal(err)
	}
	if _, err := s.Uninstall(); err != nil {
		t.Fatal(err)
	}
	if now := tree(t, base); !maps.Equal(now, was) {
		t.Errorf("%v, want %v", now, was)
	}
	report, err := s.Uninstall()
	if now := tree(t, base); err != nil || !maps.Equal(now, was) || len(report.Written) > 0 {
		t.Errorf("second uninstall: %+v, %v, %v", report, err, now)
	}
}

func TestCorestackIsReplacedWithoutCorepipe(t *testing.T) {
	s := newSettings(t, before)
	source, err := writePrograms(t.TempDir(), "1")
	must(t, err)
	for _, content := range []string{"old", "new"} {
		must(t, os.WriteFile(corestack.PathFor(source), []byte(content), 0o755))
		pattern, err := s.Install(source, nil)
		must(t, err)
		got, err := os.ReadFile(filepath.Join(s.Dir, corestack.PathFor(programIn(pattern))))
		if err != nil || string(got) != content {
			t.Errorf("installed %q, want %q; %v", got, content, err)
		}
	}
}

func TestUninstallKeepsOtherFiles(t *testing.T) {
	s := newSettings(t, before)
	must(t, install(s, "1"))
	other := filepath.Join(s.Dir, "corepipe-mine")
	must(t, os.WriteFile(other, nil, 0o600))
	if _, err := s.Uninstall(); err != nil {
		t.Fatal(err)
	}
	if left, _ := os.ReadDir(s.Dir); len(left) != 1 || left[0].Name() != "corepipe-mine" {
		t.Errorf("the directory contains %v, want only corepipe-mine", left)
	}
}

func TestPruneKeepsPreviousVersion(t *testing.T) {
	s := newSettings(t, before)
	count := func() int {
		programs, temporary, err := s.list()
		if err != nil || len(temporary) > 0 {
			t.Fatalf("list = %v, %v; want no temporary files", temporary, err)
		}
		return len(programs)
	}
	for version, expected := range []int{2, 4, 4, 4} { // each has two programs
		must(t, install(s, fmt.Sprint(version)))
		if n := count(); n != expected {
			t.Errorf("%d programs after version %d, want %d", n, version, expected)
		}
	}
	if err := install(s, "3"); err != nil || count() != 2 {
		t.Errorf("%d programs after the same version again: %v", count(), err)
	}
}

func TestRunningProgramIsNotOverwritten(t *testing.T) {
	s := newSettings(t, before)
	pattern, err := s.Install("/bin/sleep", nil)
	must(t, err)
	path, _, _ := strings.Cut(pattern[1:], " ")
	path = filepath.Join(s.Dir, filepath.Base(path))
	cmd := exec.Command(path, "1000")
	must(t, cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Kill()
	was, err := os.Stat(path)
	must(t, err)
	for range 2 {
		if again, err := s.Install("/bin/sleep", nil); err != nil || again != pattern {
			t.Fatalf("Install = %q, %v; want the same pattern %q", again, err, pattern)
		}
		if now, err := os.Stat(path); err != nil || !os.SameFile(was, now) {
			t.Errorf("the same version was installed again: %v", err)
		}
	}
	// A damaged program is replaced by a new file.
	must(t, os.Chmod(path, 0o644))
	if _, err := s.Install("/bin/sleep", nil); err != nil {
		t.Fatal(err)
	}
	if now, err := os.Stat(path); err != nil || os.SameFile(was, now) || now.Mode().Perm() != 0o755 {
		t.Errorf("the damaged program was not replaced: %v", err)
	}
}

// The test kills installations and upgrades at random times.
func TestUninstallRestoresHostAfterKills(t *testing.T) {
	s := newSettings(t, before)
	base := filepath.Dir(s.ProcSys)
	was := tree(t, base)
	seed := time.Now().UnixNano()
	t.Log("seed", seed)
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	killed := 0
	var duration time.Duration // of the last installation that was not killed
	run := func(version string, wait time.Duration) {
		cmd := exec.Command("/proc/self/exe")
		cmd.Env = append(os.Environ(), "COREDUMP_TEST_HOST="+base, "COREDUMP_TEST_VERSION="+version)
		begin := time.Now()
		must(t, cmd.Start())
		kill := time.AfterFunc(wait, func() { cmd.Process.Signal(syscall.SIGKILL) })
		err := cmd.Wait()
		kill.Stop()
		if err != nil {
			killed++
		} else {
			duration = time.Since(begin)
		}
	}
	run("0", time.Hour)
	if killed > 0 {
		t.Fatal("the installation failed")
	}
	for n := 0; killed < 40; n++ {
		for range 1 + random.IntN(3) {
			run(fmt.Sprint(random.IntN(3)), time.Duration(random.Int64N(int64(duration)*3/2)))
		}
		if got := values(t, s)[CorePattern]; ownerOf(got, s.HostDir, s.Socket) == thisInstallation && !s.installed(got) {
			t.Fatalf("the program of the active pattern %q is missing", got)
		}
		if n%3 > 0 {
			continue
		}
		if _, err := s.Uninstall(); err != nil {
			t.Fatal(err)
		}
		if now := tree(t, base); !maps.Equal(now, was) {
			t.Fatalf("after %d kills: %v, want %v", killed, now, was)
		}
	}
}
