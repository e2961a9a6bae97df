// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"example.io/coredump/hack/images/image"
)

// crashImage contains the programs that crash, /crash (test/e2e/crash/crash.c) and /gocrash
// (test/e2e/gocrash), /deadlock, which hangs (test/e2e/hang), /reader, which reads copies of dumps
// (test/e2e/reader), and /grow, which runs out of memory (test/e2e/grow).
const crashImage = "registry.example.com/crash:1"

// program returns the path of a program that crashes on this machine.
func program(name string) string { return filepath.Join(dir, name) }

// crashers builds static programs that crash and loads their image.
func (f *fixture) crashers(ctx context.Context) error {
	build := func(name string, args ...string) error {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir = filepath.Join(f.repo, "test", "e2e")
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOARCH="+f.machine.Architecture())
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w: %s", name, err, out)
		}
		return nil
	}
	if err := build("crash", f.machine.Tool("gcc"), "-O0", "-g", "-static", "-pthread", "-Wall", "-Werror",
		"-ffile-prefix-map="+filepath.Join(f.repo, "test", "e2e")+"=/src", "-o", program("crash"), "crash/crash.c"); err != nil {
		return err
	}
	if err := build("grow", f.machine.Tool("gcc"), "-O0", "-static", "-o", program("grow"), "grow/grow.c"); err != nil {
		return err
	}
	if err := build("gocrash", "go", "build", "-trimpath", "-o", program("gocrash"), "./gocrash"); err != nil {
		return err
	}
	if err := build("reader", "go", "build", "-trimpath", "-o", program("reader"), "./reader"); err != nil {
		return err
	}
	if err := build("deadlock", f.machine.Tool("g++"), "-O1", "-g", "-static", "-pthread", "-o", program("deadlock"), "hang/deadlock.cc"); err != nil {
		return err
	}
	if err := f.machine.Share(ctx, program("crash")); err != nil { // for crashes outside of pods
		return err
	}
	files := map[string]string{}
	for _, name := range []string{"crash", "gocrash", "reader", "deadlock", "grow"} {
		files[name] = program(name)
	}
	return f.node.LoadImage(ctx, crashImage, image.Image{Files: files})
}
