// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// foreignPatterns are the names of core files in the setups of docs/migrate.md, and the default of
// the kernel.
var foreignPatterns = []string{"core-%e-%t-%p-%s", "core-%t-%p-%u", "core.%e.sig%s.%p.%t", "coredump", "core-%E-%p-%t", "core"}

// TestWayOfCoreFiles follows cores from the kernel through the directory and the download to gc.
func TestWayOfCoreFiles(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "files")
	user, stranger := f.user(t, ns), f.user(t, f.namespace(t, "files-other"))
	leftover := filepath.Join(watched, ns, "deleted")
	required.NoError(t, os.MkdirAll(filepath.Join(leftover, container), 0o755))
	t.Cleanup(func() { required.NoError(t, os.RemoveAll(filepath.Join(watched, ns))) })
	makeOld(t, leftover, filepath.Join(leftover, container))
	f.deployCollecting(t, file)
	f.load(t, shellImage)
	before := f.metrics(t)

	var pods []*corev1.Pod
	for i, pattern := range foreignPatterns {
		required.NoError(t, setPattern(watched+"/"+pattern))
		pod := crashing(ns, fmt.Sprint("cart-", i), "sh", "-c", `echo pricing order 1042 >&2; sh -c 'kill -SEGV $$$$'; exit`)
		pod.Spec.Containers[0].Image = shellImage
		pods = append(pods, f.create(t, file, pod))
		f.awaitEnd(t, pod)
	}
	restricted := f.create(t, collected, withCollectedVolume(crashing(ns, "restricted", "/crash", "-m", "4"), watched, corev1.StorageMediumDefault))
	checkCore(t, f.download(t, user, f.awaitDump(t, collected, user, restricted)), 4, 1)
	f.awaitCount(t, before, `coredump_nodehandler_unrecorded_ends_total{reason="has-core"}`, float64(len(pods)+1))
	for _, pod := range pods {
		dump := f.awaitDump(t, file, user, pod)
		f.download(t, user, dump)
		path := api + "/namespaces/" + ns + "/coredumpendpoints/" + pod.Name + "/dump"
		if _, err := f.get(t.Context(), stranger, path); !apierrors.IsForbidden(err) {
			t.Errorf("the download of another tenant ends with %v, want Forbidden", err)
		}
		if crashes, err := f.crashes(t.Context(), user, ns, pod.Name); err != nil || len(crashes) != 1 {
			t.Errorf("%s has %d crashes (%v), want one", dump.Spec.Capture.File, len(crashes), err)
		}
		debug := regexp.QuoteMeta("kubectl coredump debug " + dump.Name)
		f.expectInfo(t, user, ns, pod.Name, "SIGSEGV", "1 crash", "pricing order 1042", debug)
		await(t, func(ctx context.Context) error { return f.event(ctx, ns, pod.Name, "CoreDumpCaptured") })
		f.awaitCount(t, before, fmt.Sprintf(`coredump_nodehandler_crashes_total{namespace=%q,signal="SIGSEGV",workload=%q}`, ns, dump.Workload()), 1)
	}
	if _, err := os.Stat(leftover); !os.IsNotExist(err) {
		t.Errorf("Stat = %v, want that the empty directory of a deleted pod is removed", err)
	}

	for _, pod := range pods { // a newer core, for which the first one must go
		required.NoError(t, os.WriteFile(filepath.Join(watched, ns, pod.Name, container, "core.next"), corefiletest.Samples()[0].Core, 0o600))
	}
	for _, pod := range pods {
		f.awaitDumps(t, user, pod, 2)
	}
	f.prune(t, ns, "maxPerContainer: 1")
	for _, pod := range pods {
		if core := f.awaitCrashes(t, user, pod, v1alpha1.CoreMissing, 1)[0].Status.Core; core.Reason != "deleted" {
			t.Errorf("after gc, the core of %s is %+v, want the reason deleted", pod.Name, core)
		}
	}
	f.checkKeysAreDocumented(t)
}

// prune makes the dumps of a namespace two days old, and runs the CronJob with limits for them,
// which apply at once.
func (f *fixture) prune(t *testing.T, namespace, limits string) {
	t.Helper()
	objects, err := filepath.Glob(filepath.Join(f.store.Data(), namespace, "*/*/*"))
	required.NoError(t, err)
	makeOld(t, objects...) // gc keeps a dump for a day after its upload
	system := "--namespace=" + cluster.SystemNamespace
	f.setPolicy(t, namespace+": {"+limits+"}")
	defer f.setPolicy(t, "")
	job := filepath.Join(t.TempDir(), "job.json")
	manifest := f.admin(t, "create", "job", namespace, system, "--from=cronjob/coredump-gc", "--dry-run=client", "--output=json")
	required.NoError(t, os.WriteFile(job, []byte(strings.Replace(manifest, `"--max-delete-percent=50"`, `"--max-delete-percent=100"`, 1)), 0o600))
	f.admin(t, "create", system, "--filename="+job)
	f.admin(t, "wait", "job/"+namespace, system, "--for=condition=Complete", "--timeout="+waitTimeout.String())
}

// setPolicy replaces the entries in the policy file of gc.
func (f *fixture) setPolicy(t *testing.T, namespaces string) {
	t.Helper()
	system := "--namespace=" + cluster.SystemNamespace
	policy := f.admin(t, "get", "cronjob/coredump-gc", system, "--output=jsonpath={..configMap.name}")
	f.admin(t, "patch", "configmap", policy, system, `--patch={"data": {"gc-policy.yaml": "namespaces: {`+namespaces+`}"}}`)
}

// makeOld sets the modification time of files to two days ago.
func makeOld(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		required.NoError(t, os.Chtimes(name, time.Time{}, time.Now().AddDate(0, 0, -2)))
	}
}
