// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// testPasswordsInLogs checks that a log outlives its pod, and that only the subresource log reveals
// its text. The node handler must store logs.
func (f *fixture) testPasswordsInLogs(t *testing.T, programs string) {
	const password = "walnut4711"
	python := func(code string) []string { // the spec of the pod lacks the password
		return []string{"/usr/bin/python3", "-S", "-c", "url = 'postgres://app:walnut%d@db' % 4711\n" + code}
	}
	const fatal = "print('FATAL cannot connect to', url, ': connection refused'); raise SystemExit(1)"
	all := []death{
		{"opted-out", languagesImage, python(fatal), ""},
		{"job-exception", languagesImage, python("raise ValueError(url)"), "ValueError"},
		{"job-long-log", languagesImage, python("print(('.' * 1023 + '\\n') * 2048); " + fatal), "exit code 1"},
	}
	ns := f.namespace(t, "passwords")
	user := f.user(t, ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "viewer", "--clusterrole=coredump-viewer", "--user=only-viewer")
	viewer, err := f.cluster.Kubeconfig("only-viewer")
	required.NoError(t, err)
	f.startDeath(t, ns, all[0], programs)
	f.awaitEnd(t, crashing(ns, all[0].name)) // the node handles the exits of a namespace in their order
	for _, d := range all[1:] {
		f.startDeath(t, ns, d, programs)
	}
	crashes := f.awaitDeaths(t, viewer, ns, all)
	await(t, func(ctx context.Context) error {
		return f.event(ctx, ns, crashes["job-exception"][0].Spec.PodName, "ContainerCrashed")
	})
	f.admin(t, "delete", "jobs,pods", "--all", "-n", ns)
	if own := crashes["opted-out"]; own != nil {
		t.Errorf("the pod that has opted out has the crashes %+v, want none", own)
	}

	public := map[string]string{
		"the API":             f.admin(t, "get", "podcrashes,crashgroups,coredumps,events", "-n", ns, "-o", "json"),
		"the metrics":         fmt.Sprint(f.metrics(t)),
		"the log of the node": f.admin(t, "logs", "-n", cluster.SystemNamespace, "daemonset/coredump-nodehandler"),
	}
	for _, d := range all[1:] {
		c := crashes[d.name][0]
		path := api + "/namespaces/" + ns + "/podcrashes/" + c.Name + "/log"
		var log v1alpha1.PodCrashLog
		required.NoError(t, json.Unmarshal([]byte(f.kubectl(t, user, "get", "--raw", path)), &log))
		found := strings.Contains(log.Text, password) && strings.Contains(fmt.Sprint(log.Lines), password)
		if !found || len(log.Text) > v1alpha1.MaxLogBytes {
			t.Errorf("the log of %s has %d bytes and the lines %q, want the password within 32 KiB", d.name, len(log.Text), log.Lines)
		}
		if out, err := f.get(t.Context(), viewer, path); err == nil {
			t.Errorf("coredump-viewer reads the log %s, want a refusal", out)
		}
		for command, config := range map[string]string{"info " + c.Name: viewer, "report group/" + c.Status.Group: user} {
			out, errs, code := f.runPlugin(t, config, append(strings.Fields(command), "-n", ns)...)
			if code != 0 || !strings.Contains(out, d.cause) {
				t.Errorf("%s exits with %d, want 0 and %q:\n%s%s", command, code, d.cause, out, errs)
			}
			public[command] = out + errs
		}
	}
	for place, text := range public {
		if strings.Contains(text, password) {
			t.Errorf("the password is in %s:\n%s", place, text)
		}
	}
}
