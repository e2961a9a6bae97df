// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"example.io/coredump/test/required"
)

// The script replaces only the placeholder in its arguments.
func TestFindRoot(t *testing.T) {
	script := strings.Replace(findRoot, "root=/target", "root="+t.TempDir(), 1)
	root := script[len("root="):strings.IndexByte(script, '\n')]
	args := []string{"printf", "%s\\n", "set sysroot @ROOT@", "@ROOT@/app/it's \"$(x)\" *", "-x", ""}
	out, err := exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...).Output()
	want := "set sysroot " + root + "\n" + root + "/app/it's \"$(x)\" *\n-x\n\n"
	if err != nil || string(out) != want {
		t.Errorf("%v: %q, want %q", err, out, want)
	}
	// Without a volume, the script searches for the environment of the second container.
	mark := targetEnv + "=" + strconv.Itoa(os.Getpid()) // other tests can search at the same time
	holder := exec.Command("sleep", "1000")
	holder.Env = []string{mark}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = holder.Process.Kill(); _ = holder.Wait() }()
	script = strings.NewReplacer("root=/target", "root=/nowhere", targetEnv+"=1", mark).Replace(findRoot)
	out, err = exec.Command("sh", "-c", script, "sh", "echo", "@ROOT@/app").Output()
	if want := fmt.Sprintf("/proc/%d/root/app\n", holder.Process.Pid); err != nil || string(out) != want {
		t.Errorf("%v: %q, want %q", err, out, want)
	}
}

// The kernel denies access to the root of a process if the user cannot read its program.
func TestFindRootWithoutAccess(t *testing.T) {
	required.NoRaceDetector(t)
	required.Root(t, "processes of another user require root")
	dir, err := os.MkdirTemp("/tmp", "coredump-test-root-") // accessible to other users
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	sleep := filepath.Join(dir, "sleep")
	if out, err := exec.Command("sh", "-c", "chmod 755 "+dir+" && cp $(command -v sleep) "+sleep+" && chmod 711 "+sleep).CombinedOutput(); err != nil {
		t.Fatalf("copy sleep: %v: %s", err, out)
	}
	asPodUser := func(args ...string) *exec.Cmd {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = "/"
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: podUser, Gid: podUser}}
		return cmd
	}
	holder := asPodUser(sleep, "1000")
	holder.Env = []string{targetEnv + "=1"}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = holder.Process.Kill(); _ = holder.Wait() }()
	script := strings.Replace(findRoot, "root=/target", "root=/nowhere", 1)
	out, err := asPodUser("sh", "-c", script, "sh", "echo", "@ROOT@").CombinedOutput()
	if err == nil || !strings.HasPrefix(string(out), "error: ") || !strings.Contains(string(out), "--image-access=image") ||
		strings.Count(string(out), "\n") != 1 {
		t.Errorf("findRoot = %v, %q; want a failure, and one line of error that proposes --image-access=image", err, out)
	}
}
