// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
)

// runDocumentedJob runs the command of docs/retention.md that creates a Job, with variables such as
// data=NAME/UID. It waits for a condition of the Job, deletes it, and returns its log.
func (f *fixture) runDocumentedJob(t *testing.T, job, condition string, variables ...string) string {
	t.Helper()
	command := f.commandIn(t, "docs/retention.md", `(?ms)^kubectl create job `+job+` .*?kubectl create -f -$`)
	cmd := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", command)
	cmd.Env = append(variables, "PATH="+f.path(), "KUBECONFIG="+f.cluster.Admin, "HOME="+t.TempDir())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("the documented command has failed: %v\n%s", err, out)
	}
	defer f.inSystem(t, "delete job/"+job)
	f.inSystem(t, "wait job/"+job+" --timeout=2m --for=condition="+condition)
	return f.admin(t, "logs", "-n", cluster.SystemNamespace, "job/"+job)
}

func TestJobsOfTheManualHoldRestoreAndEraseANamespace(t *testing.T) {
	f := alone(t)
	ns := f.namespace(t, "evidence")
	pod := f.create(t, pipe, crashing(ns, "cart-0", "/crash", "-m", "8"))
	dump := f.awaitDump(t, pipe, f.user(t, ns), pod)
	f.admin(t, "delete", "namespace", ns, "--timeout="+waitTimeout.String())
	f.admin(t, "create", "namespace", ns)
	user := f.user(t, ns)
	if names := f.kubectl(t, user, "get", "coredumps", "-n", ns, "-o", "name"); names != "" {
		t.Errorf("the new namespace shows %s, want nothing", names)
	}

	f.prune(t, ns, "hold: true, maxAge: 1h")
	status, _, _ := f.runPlugin(t, f.cluster.Admin, "status")
	if !regexp.MustCompile(`holds in force: ` + ns + `\n.*their users cannot see: [1-9]`).MatchString(status) {
		t.Errorf("status prints this, want the hold and the hidden data:\n%s", status)
	}
	earlier := ns + "/" + dump.Spec.NamespaceUID
	if log := f.admin(t, "logs", "-n", cluster.SystemNamespace, "job/"+ns); !strings.Contains(log, `data="`+earlier+`"`) {
		t.Errorf("gc logs this, want the value %s:\n%s", earlier, log)
	}
	f.inSystem(t, "delete job/"+ns)

	f.runDocumentedJob(t, "gc-restore", "Complete", "data="+earlier)
	await(t, func(ctx context.Context) error {
		_, err := f.cluster.Kubectl(ctx, user, "get", "coredump", dump.Name, "-n", ns)
		return err
	})
	f.download(t, user, dump)

	both := fmt.Sprintf("data=%s,%s/%s", earlier, ns, f.admin(t, "get", "namespace", ns, "-o", "jsonpath={.metadata.uid}"))
	if log := f.runDocumentedJob(t, "gc-erase", "Failed", both); !strings.Contains(log, "has a hold") {
		t.Errorf("the erasure prints this, want a refusal:\n%s", log)
	}
	f.prune(t, ns, "hold: false")
	f.inSystem(t, "delete job/"+ns)
	log := f.runDocumentedJob(t, "gc-erase", "Complete", both)
	for _, pattern := range []string{ns + "/*/*/*", "_*/" + ns + "/*/*", "_gc/history/" + ns + "/*/*"} {
		if left, _ := filepath.Glob(filepath.Join(f.store.Data(), pattern)); len(left) > 0 {
			t.Errorf("the store still has %q, want nothing of the namespace:\n%s", left, log)
		}
	}
}
