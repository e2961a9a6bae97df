// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// features returns what the installed release has turned on.
func (f lookups) features(t *testing.T) []string {
	t.Helper()
	specs := f.admin(t, "get", "daemonset/coredump-nodehandler", "cronjob/coredump-gc", "-n", cluster.SystemNamespace,
		"-o=jsonpath={..args} {..mountPropagation}")
	all := []string{"--store-modules", "--capture-exits", "--capture-exit-logs", "--max-records-per-group=20", "HostToContainer"}
	return slices.DeleteFunc(all, func(text string) bool { return !strings.Contains(specs, text) })
}

func TestHelmUpgradeChangesNoFeatureSilently(t *testing.T) {
	t.Parallel()
	f := newLookups(t)
	last := lookups{f.fixture, filepath.Join(released.Programs(t), "chart")}
	t.Log("Helm", f.mustHelm(t, "version", "--short"))
	const (
		store       = "--set=store.url=s3://coredumps/east"
		recommended = store + ",recommended=true"
		noLogs      = recommended + ",capture.exitLogs=false"
		reuse       = "--reuse-values"
		reset       = "--reset-then-reuse-values"
		all         = "--store-modules --capture-exits --capture-exit-logs --max-records-per-group=20 HostToContainer"
	)
	for _, c := range []struct {
		name, values string
		refused      []string // flags of upgrades that must fail
		upgrade      []string
		want         string
	}{
		{"the same values", store, nil, []string{store}, "HostToContainer"},
		{"reused values", store, nil, []string{reuse}, "HostToContainer"},
		{"reset values", store, nil, []string{reset}, "HostToContainer"},
		{"recommended with the same values", recommended, nil, []string{recommended}, all},
		{"recommended with reused values", recommended, nil, []string{reuse}, all},
		{"recommended without logs", recommended, []string{noLogs},
			[]string{noLogs, "--set=recommended=false,capture.exits=true,capture.storeModules=true,retention.maxRecordsPerGroup=20"},
			strings.Replace(all, " --capture-exit-logs", "", 1)},
	} {
		f.step(t, c.name, func(t *testing.T) {
			required.NoError(t, last.install(t, c.values))
			for _, flag := range c.refused {
				wantError(t, f.install(t, flag), "capture.exitLogs=false", reset, strings.TrimPrefix(c.upgrade[len(c.upgrade)-1], "--set="))
			}
			for _, flags := range [][]string{c.upgrade, {reuse}} { // the step is needed only once
				required.NoError(t, f.install(t, flags...))
				if got := strings.Join(f.features(t), " "); got != c.want {
					t.Errorf("after the upgrade with %q, the features are %q, want %q", flags, got, c.want)
				}
			}
		})
	}
}

func TestBucketReplacesTheServerOfQuickStart(t *testing.T) {
	t.Parallel()
	f := newLookups(t)
	f.createObject(t, defaultClass)
	required.NoError(t, f.install(t, "--set=quickStart.enabled=true"))
	f.wantLimit(t, "15Gi")
	f.createObject(t, `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: `+claimName+`, namespace: `+cluster.SystemNamespace+`},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}}`)
	f.markReady(t)
	required.NoError(t, f.install(t, "--set=store.url=s3://coredumps/east"))
	f.wantLimit(t, "2Ti")
	left := f.admin(t, "get", "statefulsets,secrets,pvc", "-n", cluster.SystemNamespace, "-o=name")
	if strings.Contains(left, "/coredump-quick-start") || !strings.Contains(left, claimName) {
		t.Errorf("the namespace has\n%swant the claim of quickStart, but neither its server nor its Secret", left)
	}
}
