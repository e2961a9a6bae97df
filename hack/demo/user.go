// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"

	"example.io/coredump/test/cluster"
)

// The files for the user's shell.
const (
	userDir    = nodeDir + "/user"
	kubeconfig = userDir + "/kubeconfig"
	userEnv    = "PATH=" + userDir + ":$PATH KUBECONFIG=" + kubeconfig
)

// sudoUser returns the user that has started the demo with sudo, or nil.
func sudoUser() *syscall.Credential {
	uid, uidErr := strconv.ParseUint(os.Getenv("SUDO_UID"), 10, 32)
	gid, gidErr := strconv.ParseUint(os.Getenv("SUDO_GID"), 10, 32)
	if uidErr != nil || gidErr != nil || os.Geteuid() != 0 {
		return nil
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}

// giveToUser makes the user of sudo the owner of dir and of its entries, so that the printed
// commands need no root.
func giveToUser(dir string) error {
	user := sudoUser()
	if user == nil {
		return nil
	}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		err = errors.Join(err, os.Lchown(filepath.Join(dir, entry.Name()), int(user.Uid), int(user.Gid)))
	}
	return errors.Join(err, os.Lchown(dir, int(user.Uid), int(user.Gid)))
}

// writeUserDir writes a kubeconfig for the developer of the shop. It also copies kubectl, the
// plugin and the source code for gdb, because the originals can be in the home directory of root.
func writeUserDir(c *cluster.Cluster) error {
	config, err := c.Expose(developer)
	if err != nil {
		return err
	}
	if err := errors.Join(os.Mkdir(userDir, 0o700), os.WriteFile(kubeconfig, config, 0o600)); err != nil {
		return err
	}
	plugin := filepath.Join(os.Getenv("COREDUMP_BIN"), "kubectl-coredump")
	cmd := exec.Command("cp", filepath.Join(c.Assets, "kubectl"), plugin, "hack/demo/shop/main.go", userDir)
	cmd.Stderr = os.Stderr
	return errors.Join(cmd.Run(), giveToUser(userDir))
}

// userCommand returns a shell command that runs as the user. Start it with cluster.InHostNetwork.
func userCommand(ctx context.Context, command string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-c", "export "+userEnv+"; exec "+command)
	cmd.Dir = userDir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + userDir, "TMPDIR=" + userDir, "LANG=C.UTF-8"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: sudoUser(), Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// developerShell runs a command as the user's own shell would.
var developerShell shell = func(ctx context.Context, command string, out io.Writer) error {
	cmd := userCommand(ctx, command)
	cmd.Stdout = out
	cmd.Stderr = out
	if err := cluster.InHostNetwork(cmd.Start); err != nil {
		return err
	}
	return cmd.Wait()
}
