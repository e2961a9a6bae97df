// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

const crashedProgram = `#include <stdlib.h>
#include <string.h>
char *heap;
void checkout_total(int *p) { *p = 42; }
int main(void) {
	heap = malloc(16 << 20);
	for (int i = 0; i < 4 << 20; i++) ((int *)heap)[i] = rand(); // too much for the first requests
	strcpy(heap + (8 << 20), "needle");
	checkout_total(0);
}
`

// gdb reads the core and the program through kube-apiserver, and continues after a restart of both
// servers. It also finds the program if the core is downloaded first. A user of another namespace
// gets nothing, and cannot replace the program.
func TestDebugThroughRestartsOfTheServers(t *testing.T) {
	required.Programs(t, "gcc", "gdb")
	t.Parallel()
	f := newFixture(t, cluster.Options{})
	ns := f.namespace(t, "shop")
	other := f.namespace(t, "other")
	alice := f.user(t, "debug-alice", ns, "coredump-downloader")
	mallory := f.user(t, "debug-mallory", other, "coredump-downloader")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "server.c"), []byte(crashedProgram), 0o600); err != nil {
		t.Fatal(err)
	}
	into := filepath.Join(f.handler.Dir, ns, "web-0", "app")
	shell(t, dir, "", fmt.Sprintf(`gcc -g -o server server.c && mkdir -p %[1]s &&
		gdb -nx -batch -iex 'set debuginfod enabled off' -ex run -ex 'generate-core-file core' -ex kill server >/dev/null 2>&1
		mv core %[1]s/core-app-%[2]d-7-11`, into, time.Now().Unix()))
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	if err := cluster.Poll(ctx, func(ctx context.Context) error {
		list, err := f.list(ctx, alice, "-n", ns)
		if err == nil && len(list.Items) == 0 {
			err = fmt.Errorf("no dump")
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	f.runPlugin(t, 3, mallory, dir, "debug", "web-0", "-n", ns, "--", "-batch", "-ex", "bt")
	program := filepath.Join(dir, "server")
	content, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	id := strings.TrimSpace(shell(t, dir, "", "readelf -n server | sed -n 's/.*Build ID: //p'"))
	f.storeModule(t, ns, id, content)
	f.storeModule(t, other, id, []byte("forged"))
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}

	if out, _ := f.runPlugin(t, 0, alice, dir, "debug", "web-0", "-n", ns, "--download", "--", "-batch", "-ex", "bt"); !strings.Contains(out, "main () at server.c:9") {
		t.Errorf("after a download: %s", out)
	}
	cmd := f.pluginCommand(ctx, alice, dir, "debug", "web-0", "-n", ns)
	commands, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	output := bufio.NewScanner(out)
	expect := func(command, text string) {
		t.Helper()
		fmt.Fprintln(commands, command)
		for output.Scan() {
			if strings.Contains(output.Text(), text) {
				return
			}
		}
		t.Fatalf("%s: no %q, %v", command, text, output.Err())
	}
	expect("bt", "main () at server.c:9")
	f.system.Stop()
	f.startAPIServer(ctx, t)
	if err := f.cluster.RestartAPIServer(ctx, time.Minute); err != nil {
		t.Fatal(err)
	}
	before := f.sent(t)
	expect("x/s heap + (8 << 20)", `"needle"`)
	expect("info line checkout_total", "server.c")
	commands.Close()
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
	if err := cluster.Poll(ctx, func(context.Context) error {
		if f.sent(t) == before {
			return errors.New("debug has read nothing after the restarts, so the test has no result")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}

// rangeOfIDs refuses users and groups in one namespace like the security context constraint
// restricted-v2 of OpenShift. Unlike that, it assigns none.
const rangeOfIDs = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: range-of-ids}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: range-of-ids}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations:
  - expression: >-
      [object.spec.securityContext.?runAsUser, object.spec.securityContext.?runAsGroup,
      object.spec.securityContext.?fsGroup].all(id, id.orValue(1000620000) >= 1000620000)
    reason: Forbidden
    message: "runAsUser: Invalid value: must be in the ranges: [1000620000, 1000629999]"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: range-of-ids}
spec: {policyName: range-of-ids, validationActions: [Deny]}
`

// The pod without IDs still has the Pod Security level restricted, which requires runAsNonRoot.
func TestDebugPodIsAdmittedWhereItsUserIsRefused(t *testing.T) {
	f := &shared
	if !strings.Contains(f.admin(t, "get", "--raw", "/apis/admissionregistration.k8s.io/v1"), "validatingadmissionpolicies") {
		t.Skip("NOT TESTED: needs the admission policies of Kubernetes 1.30")
	}
	ns := f.namespace(t, "range-of-ids")
	f.pod(t, ns, "web-0", "app")
	f.dump(t, core{namespace: ns, pod: "web-0", container: "app", seed: 1})
	dir := t.TempDir()
	policy := filepath.Join(dir, "policy.yaml")
	required.NoError(t, os.WriteFile(policy, []byte(rangeOfIDs), 0o600))
	f.admin(t, "apply", "-f", policy)
	defer f.admin(t, "delete", "-f", policy)
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	required.NoError(t, cluster.Poll(ctx, func(ctx context.Context) error {
		_, err := f.cluster.Kubectl(ctx, f.cluster.Admin, "run", "probe", "-n", ns, "--image=example/app:1", "--dry-run=server",
			`--overrides={"spec":{"securityContext":{"runAsUser":65532}}}`)
		if !strings.Contains(fmt.Sprint(err), "must be in the ranges") {
			return fmt.Errorf("a pod with user 65532 gets the error %q, want the refusal of the policy", fmt.Sprint(err))
		}
		return nil
	}))
	f.admin(t, "label", "namespace", ns, "pod-security.kubernetes.io/enforce=restricted")

	// No kubelet runs the pod, so debug fails after it has created it.
	_, stderr := f.runPlugin(t, 1, f.cluster.Admin, dir, "debug", "web-0", "-n", ns, "--debugger-image=example/gdb:1", "--wait=1ms")
	if want := "the debug pod is not running after"; !strings.Contains(stderr, want) {
		t.Errorf("debug prints %q, want %q", stderr, want)
	}
}
