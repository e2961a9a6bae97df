// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// After an incident, the pods and their Deployment are gone.
func TestPluginStartsFromAnyName(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "plugin-names")
	alice := f.user(t, "plugin-names-alice", ns, "coredump-downloader")
	dir := t.TempDir()
	run := func(code int, args ...string) string {
		t.Helper()
		out, errs := f.runPlugin(t, code, alice, dir, append(args, "-n", ns)...)
		return out + errs
	}
	crashOf := func(pod string, age time.Duration) *v1alpha1.PodCrash {
		c := f.newCrash(t, ns, time.Now().Add(-age).Truncate(time.Second))
		c.Name = strings.Replace(c.Name, c.Spec.PodName, pod, 1)
		c.Labels = map[string]string{"app": "quotes", "pod-template-hash": "v2"}
		c.Spec.PodName = pod
		c.Spec.Owner = &v1alpha1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "quotes-v2"}
		c.Status.Core = v1alpha1.CoreStatus{State: v1alpha1.CoreMissing, Reason: "repeated"}
		return c
	}
	dump := crashOf("quotes-v2-a", time.Hour)
	f.storeDump(t, dump, "")
	crash := crashOf("quotes-v2-b", time.Minute)
	f.storeCrash(t, crash)
	f.storeDump(t, f.newCrash(t, ns, time.Now()), "") // of another workload

	group := run(0, "list", "quotes", "--group", "-o", "jsonpath={.items[*].metadata.name}")
	want := dump.Name + " " + crash.Name + " " + group + " " + group
	for _, name := range []string{"quotes", "deploy/quotes", "rs/quotes-v2", group, "--selector=app=quotes"} {
		if got := run(0, "list", name, "--facts", "-o", "jsonpath={.items[*].metadata.name} {.items[*].status.group}"); got != want {
			t.Errorf("list %s prints %q, want %q", name, got, want)
		}
	}
	if got := run(0, "list", "quotes", "--group", "--facts", "-o", "jsonpath={.items[*].status.nodes[*].count}"); got != "2" {
		t.Errorf("the facts of the group count %q crashes on its node, want 2", got)
	}
	contains(t, run(0, "info", "--all", "-l", "app=quotes"), crash.Name+"\n", "deployment/quotes", "group/"+group)
	contains(t, run(0, "download", "group/"+group), dump.Name)
	contains(t, run(4, "debug", "quotes-v2-b", "--kubeconfig="+alice), dump.Name, "debug group/"+group+" -n "+ns+" --kubeconfig="+alice+"\n")
	contains(t, run(0, "version"), "Client Version: v", "Server Version: v")

	groups := follow(t, f.pluginCommand(t.Context(), alice, dir, "list", "quotes", "-n", ns, "--group", "-w", "--no-headers"))
	crashes := follow(t, f.pluginCommand(t.Context(), alice, dir, "list", "quotes", "-n", ns, "-w", "--no-headers"))
	groups(group, " 2 ")
	crashes(dump.Name)
	crashes(crash.Name)
	f.storeCrash(t, f.newCrash(t, ns, time.Now()))
	next := crashOf("quotes-v2-c", 0)
	f.storeCrash(t, next)
	groups(group, " 3 ")
	crashes(next.Name)
}

// kubectl passes the words of the shell to the script of the plugin.
func TestKubectlCompletesTheFlagsOfThePlugin(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "plugin-completion")
	context := strings.TrimSpace(f.admin(t, "config", "current-context"))
	for _, test := range [][]string{{ns, "-n", "plugin-comp"}, {ns, "x", "--namespace=plugin-comp"}, {context, "--context", ""}} {
		cmd := exec.CommandContext(t.Context(), filepath.Join(f.assets, "kubectl"), append([]string{"__complete", "coredump", "info"}, test[1:]...)...)
		path := []string{f.assets, f.bin, filepath.Join(f.repo, "artifacts", "krew")}
		cmd.Env = []string{"KUBECONFIG=" + f.cluster.Admin, "PATH=" + strings.Join(path, ":")}
		if out, err := cmd.Output(); err != nil || !strings.HasPrefix(string(out), test[0]+"\n") {
			t.Errorf("%v: got %q, %v, want %s", test[1:], out, err, test[0])
		}
	}
}
