// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// suspendCommand matches the commands in Helm's error that suspend and resume gc.
var suspendCommand = regexp.MustCompile(`kubectl patch cronjob .*`)

func TestHelmUpgradeLeavesNoDumpsBehind(t *testing.T) {
	t.Parallel()
	f := newLookups(t)
	f.step(t, "another store needs a suspended gc", f.testChangeOfStore)
	f.step(t, "quickStart can be left", f.testLeavingQuickStart)
	f.step(t, "mode file keeps its directory", f.testChangeOfDumpDir)
}

// newLookups starts a cluster with the namespace of the chart.
func newLookups(t *testing.T) lookups {
	t.Helper()
	f := lookups{fixture: newBareFixture(t)}
	f.chart = filepath.Join(f.repo, "artifacts/helm/coredump")
	f.admin(t, "create", "namespace", cluster.SystemNamespace)
	return f
}

// markReady imitates a ready node handler, because this cluster has no nodes.
func (f lookups) markReady(t *testing.T) {
	t.Helper()
	f.admin(t, "patch", "daemonset/coredump-nodehandler", "-n", cluster.SystemNamespace, "--subresource=status",
		`--patch={"status": {"numberReady": 1}}`)
}

// tryUpgrade checks an upgrade of the installed release, but changes nothing.
func (f lookups) tryUpgrade(t *testing.T, values string) error {
	t.Helper()
	return f.install(t, "--dry-run=server", "--reuse-values", "--set="+values)
}

func (f lookups) testChangeOfStore(t *testing.T) {
	const typo = "store.url=s3://coredumps/eats"
	f.createObject(t, defaultClass)
	required.NoError(t, f.install(t, "--set=store.url=s3://coredumps/east?region=SECRET"))
	required.NoError(t, f.tryUpgrade(t, typo)) // it could be the reason why no node handler is ready
	f.markReady(t)
	for _, url := range []string{"s3://coredumps/east/", "s3://coredumps/east/?endpoint=https://s3.example.com/a"} {
		required.NoError(t, f.tryUpgrade(t, "store.url="+url))
	}
	var refusal error
	for _, values := range []string{
		"store.url=s3://other/east", "store.url=s3://coredumps", "quickStart.enabled=true", typo,
	} {
		refusal = f.tryUpgrade(t, values)
		if refusal == nil || !strings.Contains(refusal.Error(), "replace the store s3://coredumps/east,") ||
			strings.Contains(refusal.Error(), "SECRET") {
			t.Fatalf("the upgrade to %s returns %v, want a refusal that names the store without its parameters", values, refusal)
		}
	}

	commands := suspendCommand.FindAllString(refusal.Error(), -1)
	if len(commands) != 2 {
		t.Fatalf("the error has the commands %q, want those that suspend and resume gc", commands)
	}
	f.run(t, "the error", f.cluster.Admin, f.dir, commands[0])
	required.NoError(t, f.install(t, "--set=store.url=s3://coredumps"))
	f.run(t, "the error", f.cluster.Admin, f.dir, commands[1])
	// The URL of quickStart differs from this one only in its parameters.
	wantError(t, f.install(t, "--set=quickStart.enabled=true"), "instead of quickStart.enabled")
	f.mustHelm(t, "rollback", "coredump")
	contains(t, f.admin(t, "get", "configmap/coredump", "-n", cluster.SystemNamespace, "-o=yaml"), "s3://coredumps/east?")
}

func (f lookups) testLeavingQuickStart(t *testing.T) {
	f.createObject(t, defaultClass)
	required.NoError(t, f.install(t, volumeValues))
	f.markReady(t)
	required.NoError(t, f.tryUpgrade(t, "clusterName=east"))
	required.NoError(t, f.tryUpgrade(t, "quickStart.enabled=false,store.url=s3://other/east"))
}

func (f lookups) testChangeOfDumpDir(t *testing.T) {
	// /run/coredump is another volume of the installed node handler.
	const other = "capture.dumpDir=/run/coredump"
	required.NoError(t, f.install(t, "--set=store.url=s3://coredumps,capture.mode=file,capture.nodeSetup=true"))
	wantError(t, f.tryUpgrade(t, other), other+" cannot replace /var/coredump", "helm uninstall coredump")
	f.markReady(t)
	f.admin(t, "patch", "cronjob/coredump-gc", "-n", cluster.SystemNamespace, `--patch={"spec": {"suspend": true}}`)
	wantError(t, f.tryUpgrade(t, other+",capture.mode=pipe"), other+" cannot replace")
	required.NoError(t, f.install(t, "--reuse-values", "--set=capture.mode=pipe"))
	required.NoError(t, f.tryUpgrade(t, other))
}

func TestHelmUpgradesTheLastRelease(t *testing.T) {
	t.Parallel()
	programs := released.Programs(t)
	f := newLookups(t)
	last := lookups{f.fixture, filepath.Join(programs, "chart")}
	f.admin(t, "apply", "-f", filepath.Join(f.repo, "artifacts/examples/claim-policy.yaml"))
	for name, values := range map[string]string{
		"mode file":  "--set=store.url=s3://coredumps/east,capture.mode=file,capture.nodeSetup=true",
		"quickStart": "--set=quickStart.enabled=true,retention.maxBytes=15Gi",
	} {
		for how, flag := range map[string]string{"the same values": values, "reused values": "--reset-then-reuse-values"} {
			f.step(t, name+" with "+how, func(t *testing.T) {
				required.NoError(t, last.install(t, values))
				f.markReady(t)
				required.NoError(t, f.install(t, flag))
				policies := f.admin(t, "get", "validatingadmissionpolicies", "-o=name")
				if got, want := strings.Contains(policies, "/coredump-volumes"), name == "mode file"; got != want {
					t.Errorf("the cluster has the policies %q, want that of the chart: %t", policies, want)
				}
			})
		}
	}
}
