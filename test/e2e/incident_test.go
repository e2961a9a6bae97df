// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"testing"

	"example.io/coredump/test/browser"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// scene is what a developer must see after a step of the incident. The texts are regular
// expressions.
type scene struct {
	crashes int // since the installation
	code    int // of gate
	gate    string
	list    string // list --group
	groups  string // the first page
	group   string // the page of the group, if there are crashes
}

// Directly after the installation, a bad version is rolled out, rolled back and repaired. Each
// version gets the same requests.
func TestIncidentOnTheFirstDay(t *testing.T) {
	required.Programs(t, "chromium")
	f := &shared
	f.deploy(t, pipe)
	f.emptyStore(t)
	q := f.newQuotes(t)
	q.address = browser.Serve(t, f.pluginCommand(context.WithoutCancel(t.Context()), q.user, "ui", "--no-browser", "-n", q.namespace))
	const crashes = quotesPods * requestsPerPod
	const passes = `^no crash in .* with 3 new pods of deployment/quotes`
	const row = `(?m)^quotes-\S+ +null pointer.* duty \(quotes\.c:\d+\) +9 .* `

	t.Log("The good version")
	f.apply(t, fmt.Sprintf(quotesDeployment, q.namespace, quotesPods, quotesImage+":1.0.0", q.requests))
	q.serve(t)
	q.expect(t, scene{gate: passes, list: `^No crashes`, groups: `No crash is recorded`})

	t.Log("The bad version")
	f.admin(t, "set", "image", "-n", q.namespace, "deployment/quotes", "app="+quotesImage+":1.1.0")
	q.serve(t)
	q.expect(t, scene{
		crashes: crashes, code: 8, gate: `3 of 3 new pods crash in duty \(quotes\.c:\d+\), first seen .* ago, only in 1\.1\.0`,
		list: row + `active +new, only in 1\.1\.0$`,
		groups: `9 crashes in 1 group .* Recent null pointer.* in duty .* only in version 1\.1\.0|` +
			`fails now.* null pointer.* in duty .* 9 crashes, .* only in version 1\.1\.0`,
		group: `First seen .* ago, only in version 1\.1\.0\..* Version 1\.1\.0 has pods now`,
	})

	t.Log("The rollback, and the first run of gc")
	observed := q.groups(t)[0].Status.ObservedTime
	f.admin(t, "create", "job", "-n", cluster.SystemNamespace, "gc-first", "--from=cronjob/coredump-gc")
	f.admin(t, "rollout", "undo", "-n", q.namespace, "deployment/quotes")
	q.serve(t)
	f.admin(t, "wait", "-n", cluster.SystemNamespace, "job/gc-first", "--for=condition=Complete", "--timeout=2m")
	if got := q.groups(t)[0].Status.ObservedTime; got == nil || observed.Before(got) {
		t.Errorf("after gc, crashes are counted since %v, want %v or earlier", got, observed)
	}
	ended := scene{
		crashes: crashes, gate: passes,
		list:   row + `ended +1\.1\.0 has no pods`,
		groups: `9 crashes in 1 group .* Ended null pointer.* in duty .* only in version 1\.1\.0`,
		group:  `only in version 1\.1\.0\..* Version 1\.1\.0 has no pods any more\. Version 1\.0\.0 has pods now.* rollback to 1\.0\.0`,
	}
	q.expect(t, ended)

	t.Log("The fix")
	f.admin(t, "set", "image", "-n", q.namespace, "deployment/quotes", "app="+quotesImage+":1.1.1")
	q.serve(t)
	ended.group = `only in version 1\.1\.0\..* Version 1\.1\.0 has no pods any more\. Version 1\.1\.1 has pods now`
	q.expect(t, ended)
}

// emptyStore lets the programs use a new store until the end of the test. The shared one contains
// the crashes of other tests, and says that crashes have been counted for weeks.
func (f *fixture) emptyStore(t *testing.T) {
	t.Helper()
	policy := filepath.Join(f.repo, "artifacts", "s3", "bucket-policy.json")
	store, err := cluster.StartStoreAt(t.Context(), cluster.NodeAddress, filepath.Join(dir, "s3-"+t.Name()), f.s3, policy)
	required.NoError(t, err)
	t.Cleanup(func() {
		defer store.Kill()
		required.NoError(t, f.deployment.UseStore(context.WithoutCancel(t.Context()), f.store))
	})
	required.NoError(t, f.deployment.UseStore(t.Context(), store))
}

// expect waits until the crashes are counted. From then on, everything must be right at once.
func (q *quotes) expect(t *testing.T, want scene) {
	t.Helper()
	q.awaitCounts(t, want.crashes)
	matches := func(what, got, pattern string) {
		t.Helper()
		if !regexp.MustCompile(pattern).MatchString(got) {
			t.Errorf("%s shows\n%s\nwant a match of %s", what, got, pattern)
		}
	}
	run := func(code int, pattern string, args ...string) {
		t.Helper()
		out, errs, got := q.runPlugin(t, q.user, append(args, "-n", q.namespace)...)
		if got != code {
			t.Errorf("%v exits with %d, want %d:\n%s%s", args, got, code, out, errs)
		}
		matches(fmt.Sprint(args), out+errs, pattern)
	}
	run(want.code, want.gate, "gate", "deployment/quotes")
	run(want.code, want.gate, "gate", "deployment/quotes", "--since=1m")
	run(0, want.list, "list", "--group")
	page := browser.Open(t, q.address)
	matches("the first page", page.Text(), want.groups)
	if want.crashes > 0 {
		matches("the page of the group", page.Follow(t, "group", "duty").Text(), want.group)
	}
}
