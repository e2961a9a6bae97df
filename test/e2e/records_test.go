// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestRecordsAndArchivesDescribeCrashes(t *testing.T) {
	f := sideBySide(t)
	ns := f.namespace(t, "records")
	user := f.user(t, ns)

	t.Run("describe prints the stack trace, and an Event has the name of the dump", func(t *testing.T) {
		d := f.awaitDump(t, pipe, user, f.create(t, pipe, crashing(ns, "described", "/crash", "-t", "14")))
		want := regexp.MustCompile(`null pointer in crash_here \(crash\.c:[0-9]+\), called from crash \(crash\.c:[0-9]+\)\n(?s:.*)#0  crash_here at `)
		if out := f.kubectl(t, user, "describe", "coredump", "-n", ns, d.Name); !want.MatchString(out) {
			t.Errorf("no %s in\n%s", want, out)
		}
		await(t, func(ctx context.Context) error {
			out, err := f.cluster.Kubectl(ctx, f.cluster.Admin, "describe", "pod", "-n", ns, "described")
			if err == nil && !(strings.Contains(string(out), "CoreDumpCaptured") && strings.Contains(string(out), d.Name)) {
				err = fmt.Errorf("no Event CoreDumpCaptured with %s in\n%s", d.Name, out)
			}
			return err
		})
	})
	t.Run("archive has the crash context without secrets", func(t *testing.T) {
		const secret = "s3cr3t-of-the-environment"
		pod := crashing(ns, "context", "/crash", "-m", "8")
		pod.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "PASSWORD", Value: secret}}
		files := f.context(t, user, f.awaitDump(t, pipe, user, f.create(t, pipe, pod)))
		for name, has := range map[string]string{
			"pod.json": `"PASSWORD"`, "container.json": container, "log.txt": "about to crash",
			"proc/maps": "/crash", "proc/status": "crash", "proc/limits": "Max core file size", "proc/mountinfo": " / ",
			"proc/auxv": "\x06\x00\x00\x00\x00\x00\x00\x00", // AT_PAGESZ
		} {
			if content, there := files[name]; !there || !strings.Contains(content, has) {
				t.Errorf("%s (exists: %v) does not contain %q:\n%s", name, there, has, content)
			}
		}
		for name, content := range files {
			if strings.Contains(content, secret) || strings.HasSuffix(name, "environ") {
				t.Errorf("%s contains the environment:\n%s", name, content)
			}
		}
	})
}

// context returns the files of the crash context in the archive of a dump.
func (f *fixture) context(t *testing.T, config string, d v1alpha1.CoreDump) map[string]string {
	t.Helper()
	into := f.extract(t, config, d)
	corePath := findCore(t, into)
	files := map[string]string{}
	err := filepath.WalkDir(into, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() || path == corePath {
			return err
		}
		content, err := os.ReadFile(path)
		name := filepath.Base(path)
		if filepath.Base(filepath.Dir(path)) == "proc" {
			name = "proc/" + name
		}
		files[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// extract downloads a dump and extracts it to a new directory.
func (f *fixture) extract(t *testing.T, config string, d v1alpha1.CoreDump) string {
	t.Helper()
	into := t.TempDir()
	cmd := f.cluster.Command(t.Context(), config, "get", "--raw", api+"/namespaces/"+d.Namespace+"/coredumps/"+d.Name+"/dump")
	tar := exec.CommandContext(t.Context(), "tar", "-xzf", "-", "-C", into)
	var err error
	if tar.Stdin, err = cmd.StdoutPipe(); err != nil {
		t.Fatal(err)
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	tar.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	err = tar.Run()
	if err := errors.Join(err, cmd.Wait()); err != nil {
		t.Fatalf("download %s: %v\n%s", d.Name, err, &stderr)
	}
	return into
}
