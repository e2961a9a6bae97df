// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

const (
	bucketValues = "--set=store.url=s3://coredumps/east"

	// These are results of features.
	defaultFeatures = "exits programs records=20"
	allFeatures     = "exits logs programs records=20"
)

// features returns what the flags of the installation turn on. Of repeated flags, the last wins.
func (f *fixture) features(t *testing.T) string {
	t.Helper()
	flags := map[string]string{}
	for arg := range strings.FieldsSeq(f.admin(t, "get", "daemonset/coredump-nodehandler", "cronjob/coredump-gc",
		"-n", cluster.SystemNamespace, "-o=jsonpath={..containers[0].args[*]}")) {
		name, value, _ := strings.Cut(arg, "=")
		flags[name] = value
	}
	on := func(name string) bool {
		value, exists := flags[name]
		return exists && value != "false" && value != "0"
	}
	var features []string
	if on("--capture-exits") {
		features = append(features, "exits")
		if on("--capture-exit-logs") {
			features = append(features, "logs")
		}
	}
	if on("--store-modules") {
		features = append(features, "programs")
	}
	if on("--max-records-per-group") {
		features = append(features, "records="+flags["--max-records-per-group"])
	}
	return strings.Join(features, " ")
}

func (f *fixture) wantFeatures(t *testing.T, when, want string) {
	t.Helper()
	if got := f.features(t); got != want {
		t.Errorf("%s, the features are %q, want %q", when, got, want)
	}
}

// The values, the components and the steps in these tests are those for release 0.13.0.
func TestUpgradeChangesNoFeatureSilently(t *testing.T) {
	t.Parallel()
	f := newLookups(t)
	last := lookups{f.fixture, filepath.Join(released.Programs(t), "chart")}
	for version, program := range map[string]string{"3": os.Getenv("COREDUMP_HELM3"), "4": os.Getenv("COREDUMP_HELM")} {
		t.Run("Helm "+version, func(t *testing.T) {
			if program == "" {
				required.Missing(t, "Helm 3 needs micromamba")
			}
			f.helmProgram = program
			defer func() { f.helmProgram = "" }()
			contains(t, f.mustHelm(t, "version", "--short"), "v"+version+".")
			f.testUpgradesAndDowngrades(t, last)
		})
	}
	f.step(t, "an omitted feature stays off", func(t *testing.T) { f.testOmittedFeatures(t, last) })
	f.step(t, "mode none becomes pipe", func(t *testing.T) {
		required.NoError(t, f.install(t, bucketValues, "--set=capture.mode=none"))
		f.wantFeatures(t, "in mode none", "exits records=20")
		required.NoError(t, f.install(t, "--reuse-values", "--set=capture.mode=pipe"))
		f.wantFeatures(t, "in mode pipe", defaultFeatures)
	})
	t.Run("kustomize", f.testUpgradesWithKustomize) // last, because Helm does not adopt its objects
}

func (f lookups) testUpgradesAndDowngrades(t *testing.T, last lookups) {
	const (
		removed = "--set=recommended=null,inspectCluster=null"
		off     = "capture.exits=false,capture.storeModules=false,retention.maxRecordsPerGroup=0"
		on      = "--set=capture.exits=true,capture.storeModules=true,retention.maxRecordsPerGroup=20"
	)
	for _, c := range []struct {
		name, values string
		// refusal has texts of the error without the steps, if there is one.
		refusal []string
		// upgrade and downgrade are the flags of the steps.
		upgrade, downgrade string
		before, after      string
	}{
		{"recommended=true", ",recommended=true,inspectCluster=true", []string{"capture.exitLogs=true"},
			removed + ",capture.exitLogs=true", on, allFeatures, allFeatures},
		{"recommended=false", ",recommended=false", strings.Split(off, ","), removed + "," + off, "", "", ""},
		{"neither", "", nil, "", on, "", defaultFeatures},
	} {
		f.step(t, c.name, func(t *testing.T) {
			required.NoError(t, last.install(t, bucketValues+c.values))
			f.wantFeatures(t, "before the upgrade", c.before)
			wantError(t, f.install(t, "--reuse-values"), resetValues)
			if c.refusal != nil {
				wantError(t, f.install(t, resetValues), c.refusal...)
			}
			required.NoError(t, f.install(t, strings.Fields(resetValues+" "+c.upgrade)...))
			f.wantFeatures(t, "after the upgrade", c.after)
			for _, flag := range []string{"--reuse-values", resetValues} { // the steps are needed only once
				required.NoError(t, f.install(t, flag))
				f.wantFeatures(t, "after another upgrade with "+flag, c.after)
			}
			values := filepath.Join(t.TempDir(), "my-values.yaml")
			required.NoError(t, os.WriteFile(values, []byte(f.mustHelm(t, "get", "values", "coredump", "-o=yaml")), 0o600))

			f.mustHelm(t, "rollback", "coredump", "1")
			f.wantFeatures(t, "after the rollback", c.before)
			required.NoError(t, f.install(t, "--values="+values))
			f.wantFeatures(t, "after an upgrade with the saved values", c.after)
			required.NoError(t, last.install(t, append(strings.Fields(c.downgrade), "--values="+values)...))
			f.wantFeatures(t, "after the downgrade", c.after)
			if policies := f.admin(t, "get", "validatingadmissionpolicies", "-o=name"); policies != "" {
				t.Errorf("after the downgrade, the cluster has the policies %q, want none", policies)
			}
		})
	}
}

func (f lookups) testOmittedFeatures(t *testing.T, last lookups) {
	for _, c := range []struct{ values, advice, kept, accepted, more string }{
		{"capture.exits=true,capture.exitLogs=true,capture.storeModules=true", "retention.maxRecordsPerGroup=0",
			"exits logs programs", "retention.maxRecordsPerGroup=20", allFeatures},
		{"retention.maxRecordsPerGroup=5", "capture.exits=false,capture.storeModules=false",
			"records=5", "capture.exits=true,capture.storeModules=true", "exits programs records=5"},
	} {
		required.NoError(t, last.install(t, bucketValues, "--set="+c.values))
		refusal := f.install(t, resetValues)
		wantError(t, refusal, strings.Split(c.advice, ",")...)
		required.NoError(t, f.tryReset(t, c.accepted))
		required.NoError(t, f.install(t, resetValues, "--set="+c.advice))
		f.wantFeatures(t, "with "+c.advice, c.kept)
		required.NoError(t, f.install(t, resetValues, "--set="+c.accepted))
		f.wantFeatures(t, "with "+c.accepted, c.more)
		f.mustHelm(t, "uninstall", "coredump", "--no-hooks")
	}

	// Mode file has had no exits and no programs to leave off.
	required.NoError(t, last.install(t, bucketValues, "--set=capture.mode=file,retention.maxRecordsPerGroup=5"))
	required.NoError(t, f.install(t, resetValues))
	f.wantFeatures(t, "in mode file", "records=5")
	required.NoError(t, f.install(t, resetValues, "--set=capture.mode=pipe"))
	f.wantFeatures(t, "after the change to mode pipe", "exits programs records=5")
}

// tryReset is tryUpgrade for a release of another chart.
func (f lookups) tryReset(t *testing.T, values string) error {
	t.Helper()
	return f.install(t, "--dry-run=server", resetValues, "--set="+values)
}

func (f lookups) testUpgradesWithKustomize(t *testing.T) {
	const keepOff = `patches:
- target: {kind: DaemonSet, name: coredump-nodehandler}
  patch: '[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--store-modules=false"}]'
- target: {kind: CronJob, name: coredump-gc}
  patch: '[{"op": "add", "path": "/spec/jobTemplate/spec/template/spec/containers/0/args/-", "value": "--max-records-per-group=0"}]'
`
	old, current := t.TempDir(), t.TempDir()
	shell(t, f.repo, "", fmt.Sprintf("git archive %s artifacts | tar -xC %s && cp -r artifacts %s",
		filepath.Base(released.Programs(t)), old, current))
	apply := func(t *testing.T, dir, components, patches string) {
		t.Helper()
		text := "resources: [artifacts/base]\n" + patches + "components:\n"
		for name := range strings.FieldsSeq(components) {
			text += "- artifacts/components/" + name + "\n"
		}
		required.NoError(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(text), 0o600))
		f.admin(t, "apply", "-k", dir)
	}
	for _, c := range []struct{ name, oldComponents, components, patches, before, after string }{
		{"with recommended", "recommended", "exit-logs", "", allFeatures, allFeatures},
		{"without it", "", "", "", "", defaultFeatures},
		{"with the features kept off", "", "no-exits", keepOff, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			apply(t, old, c.oldComponents, "")
			f.wantFeatures(t, "before the upgrade", c.before)
			apply(t, current, c.components, c.patches)
			f.wantFeatures(t, "after the upgrade", c.after)
			apply(t, old, c.oldComponents, "")
			f.wantFeatures(t, "after the downgrade", c.before)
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
