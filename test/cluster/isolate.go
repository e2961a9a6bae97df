// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/crash"
)

// Addresses in the network namespace of Isolated. Packets to them do not leave it.
const (
	// NodeAddress is the address of a local kubelet, the store and other servers that pods use.
	NodeAddress = "10.99.0.1"
	// serviceAddress is the first address of the Service range. The API server listens on it on the
	// loopback interface, so that pods reach it without a kube-proxy.
	serviceAddress = "10.96.0.1"
	serviceRange   = "10.96.0.0/16"
	podRange       = "10.98.0.0/24"
)

// role is the environment variable that distinguishes the processes of Isolated.
const role = "COREDUMP_ISOLATED"

// Isolated runs the main function of a test program in its own network namespace and cgroup.
// Afterwards it restores everything that a node changes outside of dir: processes, mounts, cgroups,
// sysctls (also core_pattern) and directories. The process starts itself twice:
//
//	inside    runs main in the namespace. It ends with the first process.
//	cleaner   waits for the end of both and cleans up. It holds the lock, so no other run can start
//	          before that.
//
// If the cleaner is killed too, the next run cleans up first, with the saved state. Isolated
// removes dir but keeps the logs in dir + ".logs". It returns the result of main. If another node
// runs on this machine, it returns ErrInUse and does not call main.
func Isolated(dir string, main func() int) (code int, err error) { return isolated(dir, false, main) }

// IsolatedWithoutLogs is like Isolated, but also removes the logs.
func IsolatedWithoutLogs(dir string, main func() int) (code int, err error) {
	return isolated(dir, true, main)
}

func isolated(dir string, discardLogs bool, main func() int) (code int, err error) {
	switch os.Getenv(role) {
	case "inside":
		if err := errors.Join(network(), allowCores()); err != nil {
			return 1, fmt.Errorf("isolated: %w", err)
		}
		return main(), nil
	case "cleaner":
		// Ctrl-C does not end the cleaner, and neither does a closed output or a logout.
		signal.Ignore(syscall.SIGPIPE, syscall.SIGTERM, syscall.SIGHUP)
		_, _ = io.Copy(io.Discard, os.Stdin)
		if err := cleanUp(dir); err != nil {
			return 1, fmt.Errorf("clean up: %w", err)
		}
		return 0, nil
	}
	if code, err = startIsolated(dir, discardLogs); err != nil {
		return 1, fmt.Errorf("isolated: %w", err)
	}
	return code, nil
}

// Outside reports whether this is the first process of Isolated, to which it returns after the
// cleanup.
func Outside() bool { return os.Getenv(role) == "" }

// Unsupported returns the reason why this machine cannot run a node, or nil.
func Unsupported() error {
	if os.Geteuid() != 0 {
		return errors.New("not root")
	}
	for _, program := range []string{"ip", "mount", "openssl"} {
		if _, err := exec.LookPath(program); err != nil {
			return err
		}
	}
	if err := unix.Access("/proc/sys/kernel/core_pattern", unix.W_OK); err != nil {
		return fmt.Errorf("core_pattern cannot be written: %w", err)
	}
	if _, err := unified(); err != nil {
		return err
	}
	cmd := exec.Command("true")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("no network namespace: %w", err)
	}
	return nil
}

func startIsolated(dir string, discardLogs bool) (code int, err error) {
	lock, err := os.OpenFile(crash.LockFile, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return 0, err
	}
	defer lock.Close()
	if unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil {
		fmt.Fprintln(os.Stderr, "waiting for "+crash.LockFile)
		if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
			return 0, fmt.Errorf("lock %s: %w", crash.LockFile, err)
		}
	}
	if err := cleanUp(dir); err != nil { // after an earlier run that was killed
		return 0, err
	}
	if err := prepare(dir, discardLogs); err != nil {
		return 0, err
	}
	group, err := openCgroup(cgroupName)
	if err != nil {
		return 0, errors.Join(err, cleanUp(dir))
	}
	defer group.Close()

	cleaner := restartAs("cleaner", &syscall.SysProcAttr{Setsid: true})
	cleaner.ExtraFiles = []*os.File{lock}
	end, err := cleaner.StdinPipe()
	if err != nil {
		return 0, errors.Join(err, cleanUp(dir))
	}
	if err := cleaner.Start(); err != nil {
		return 0, errors.Join(err, cleanUp(dir))
	}
	defer func() {
		end.Close()
		if e := cleaner.Wait(); e != nil {
			err = errors.Join(err, fmt.Errorf("cleaner: %w", e))
		}
	}()

	runtime.LockOSThread() // Pdeathsig is sent when the thread that forked ends; see prctl(2)
	defer runtime.UnlockOSThread()
	inside := restartAs("inside", &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET, UseCgroupFD: true, CgroupFD: int(group.Fd()), Pdeathsig: syscall.SIGKILL,
	})
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGHUP)
	if err := inside.Start(); err != nil {
		return 0, err
	}
	go func() {
		for s := range signals {
			_ = inside.Process.Signal(s)
		}
	}()
	err = inside.Wait()
	signal.Stop(signals)
	close(signals)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		if code := exit.ExitCode(); code > 0 {
			return code, nil
		}
	}
	return 0, err
}

// restartAs returns a command that runs this program with another role.
func restartAs(as string, attributes *syscall.SysProcAttr) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), role+"="+as)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = attributes
	return cmd
}

// network adds the addresses to the loopback interface of the new namespace.
func network() error {
	return ip("link set lo up", "addr add "+NodeAddress+"/32 dev lo", "addr add "+serviceAddress+"/32 dev lo")
}

// ip runs commands of ip(8).
func ip(commands ...string) error {
	for _, args := range commands {
		if out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput(); err != nil {
			return fmt.Errorf("ip %s: %w: %s", args, err, out)
		}
	}
	return nil
}

// allowCores raises the limits for the size of core dumps as far as possible, because sudo sets
// both to 0. Containers inherit them from their runtime.
func allowCores() error {
	if unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}) == nil {
		return nil
	}
	var limit unix.Rlimit // without CAP_SYS_RESOURCE, the hard limit stays
	if err := unix.Getrlimit(unix.RLIMIT_CORE, &limit); err != nil {
		return err
	}
	limit.Cur = limit.Max
	return unix.Setrlimit(unix.RLIMIT_CORE, &limit)
}

// cgroupName is the cgroup of all processes of a run, except for those of pods.
const cgroupName = "coredump-test"

// unified returns the directory of cgroup v2, which can be below the hierarchies of v1.
func unified() (string, error) {
	for _, dir := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(filepath.Join(dir, "cgroup.procs")); err == nil {
			return dir, nil
		}
	}
	return "", errors.New("cgroup v2 is not mounted at /sys/fs/cgroup or /sys/fs/cgroup/unified")
}

// openCgroup creates nested cgroups (v2) with the given names and opens the last one, to start
// processes in it. Isolated removes them only if the first name is one of its own or of kubelet.
func openCgroup(names ...string) (*os.File, error) {
	root, err := unified()
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(append([]string{root}, names...)...)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return os.Open(dir)
}
