// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// TestKeptCoreKeepsItsProgram opens a core after an outage of the store during its crash, and after
// gc has run at a limit on size. debug runs only at the end, so its cache cannot hide a loss.
func TestKeptCoreKeepsItsProgram(t *testing.T) {
	f := alone(t)
	ns := f.namespace(t, "kept")
	user := f.user(t, ns)

	restore := f.stopStore(t)
	var pods []*corev1.Pod
	for _, name := range []string{"cart-0", "cart-1"} { // a crash after the outage would store the program
		pods = append(pods, f.create(t, pipe, crashing(ns, name, "/crash", "-m", "8")))
	}
	for _, pod := range pods {
		f.awaitEnd(t, pod)
	}
	f.awaitHandlerLog(t, fmt.Sprintf(`waiting for the store" namespace=%q`, ns))
	restore()
	for _, pod := range pods {
		f.awaitDump(t, pipe, user, pod)
	}

	var objects []string
	await(t, func(context.Context) error {
		objects, _ = filepath.Glob(filepath.Join(f.store.Data(), "_modules", ns, "*", "[0-9a-f]*"))
		if len(objects) != 2 {
			return fmt.Errorf("the store has %q, want the static program and its description", objects)
		}
		return nil
	})
	for _, object := range objects { // older than the cores, as if an earlier crash had stored it
		required.NoError(t, os.Chtimes(object, time.Time{}, time.Now().AddDate(0, 0, -3)))
	}
	f.prune(t, ns, "maxBytes: 14Mi") // one core fits, and the program needs less than a tenth
	cores, _ := filepath.Glob(filepath.Join(f.store.Data(), ns, "*", container, "*.core.zst"))
	if len(cores) != 1 {
		t.Fatalf("gc has kept %q, want one of the two cores", cores)
	}

	pod := filepath.Base(filepath.Dir(filepath.Dir(cores[0])))
	stdout, stderr, code := f.runPlugin(t, user, "debug", pod, "-n", ns, "--", "-batch", "-ex", "bt")
	if code != 0 || !strings.Contains(stdout, "crash_here (where=0x0)") || !strings.Contains(stderr, "Downloading the executable") {
		t.Errorf("debug exits with %d, want 0, a download of the program, and crash_here:\n%s%s", code, stderr, stdout)
	}
}

// awaitHandlerLog waits until the log of the node handler contains a text.
func (f *fixture) awaitHandlerLog(t *testing.T, text string) {
	t.Helper()
	await(t, func(ctx context.Context) error {
		pod, err := f.handlerPod(ctx)
		if err != nil {
			return err
		}
		log, err := f.client(t).CoreV1().Pods(cluster.SystemNamespace).GetLogs(pod.Name, &corev1.PodLogOptions{}).DoRaw(ctx)
		if err == nil && !strings.Contains(string(log), text) {
			err = fmt.Errorf("the log of the node handler lacks %s", text)
		}
		return err
	})
}
