// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes/fake"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// afterRunWithLimits returns a store in which only the limits of the last run keep the dump of the
// pod kept. They do not keep those of the pods ancient and other.
func afterRunWithLimits(t *testing.T) *environment {
	t.Helper()
	e := newEnvironment(t, "a", "b")
	e.dump("a/kept/main", 40*day, 10)
	e.want(e.runWithPolicy("namespaces: {a: {maxAge: 90d}}", "--gone-namespace-grace=7d"), exitDone, "kept")
	e.dump("a/ancient/main", 100*day, 10)
	e.dump("b/other/main", 40*day, 10)
	return e
}

func (e *environment) runWithPolicy(content string, args ...string) int {
	e.t.Helper()
	return e.run(append(args, "--max-age=30d", policyFile(e.t, content))...)
}

func TestEmptiedPolicyFilePostponesWhatItHadKept(t *testing.T) {
	e := afterRunWithLimits(t)
	e.want(e.runWithPolicy("", "--dry-run"), exitIncomplete, "ancient", "kept", "other")
	e.contains(e.out, "Postponed, because the file for --config has become empty")
	e.want(e.runWithPolicy(""), exitIncomplete, "kept")
	e.contains(e.log, "Postponed removals, because the file for --config has become empty")
	e.now = now.Add(3*day - time.Minute)
	e.want(e.runWithPolicy("\n"), exitIncomplete, "kept")
	e.now = now.Add(3 * day)
	e.want(e.runWithPolicy(""), exitDone)
}

func TestRestoredPolicyFileEndsTheDelay(t *testing.T) {
	e := afterRunWithLimits(t)
	e.want(e.runWithPolicy(""), exitIncomplete, "kept")
	e.now = now.Add(4 * day)
	e.want(e.runWithPolicy("namespaces: {a: {maxAge: 90d}}"), exitDone, "kept")
	e.want(e.runWithPolicy(""), exitIncomplete, "kept")
}

func TestLimitsCanBeRemovedOnPurpose(t *testing.T) {
	for content, args := range map[string][]string{"namespaces: {}": nil, "": {"--force"}} {
		e := afterRunWithLimits(t)
		e.want(e.runWithPolicy(content, args...), exitDone)
		e.dump("a/later/main", 40*day, 10)
		e.want(e.runWithPolicy(""), exitDone)
	}
}

func TestPolicyFileThatWasAlwaysEmptyPostponesNothing(t *testing.T) {
	e := newEnvironment(t)
	e.dump("a/old/main", 40*day, 10)
	e.want(e.runWithPolicy(""), exitDone)
	e.dump("a/old/main", 40*day, 10)
	e.fault = fails(storage.ErrDenied, storagetest.OpOpen)
	e.want(e.runWithPolicy(""), exitDone)
}

func TestEmptiedPolicyFileIsNoticedDespiteOtherEvents(t *testing.T) {
	for name, event := range map[string]func(*environment){
		"unknown cluster":      func(e *environment) { e.client = fake.NewClientset() },
		"store denies writes":  func(e *environment) { e.fault = fails(storage.ErrDenied, storagetest.OpPut) },
		"dry run":              func(e *environment) { e.runWithPolicy("namespaces: {}", "--dry-run") },
		"run without the file": func(e *environment) { e.run() },
		"run of other cluster": func(e *environment) { e.run("--cluster-name=west", policyFile(e.t, "namespaces: {}")) },
	} {
		t.Run(name, func(t *testing.T) {
			e := afterRunWithLimits(t)
			event(e)
			e.want(e.runWithPolicy(""), exitIncomplete, "kept")
		})
	}
}

func TestEmptyPolicyFileWithUnreadableLimitsPostponesAllRemovals(t *testing.T) {
	e := afterRunWithLimits(t)
	for key := range e.files() {
		if strings.HasPrefix(key, "_gc/limits-") {
			e.put(key, "{", 0)
		}
	}
	e.want(e.runWithPolicy(""), exitIncomplete, "ancient", "kept", "other")
	e.contains(e.log, "Failed to read whether the empty file for --config had limits before")
}
