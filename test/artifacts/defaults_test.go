// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"example.io/coredump/test/required"
)

// featureFlags returns the flags of the four features that the values turn on.
func featureFlags(t *testing.T, values string) string {
	t.Helper()
	feature := regexp.MustCompile(`^--(capture-exit|store-modules|max-records-per-group)`)
	flags := slices.DeleteFunc(programArgs(t, render(t, "--set="+values)), func(arg string) bool { return !feature.MatchString(arg) })
	slices.Sort(flags)
	return strings.Join(flags, " ")
}

const logsFlag, exitsFlag, recordsFlag, modulesFlag = "--capture-exit-logs ", "--capture-exits ", "--max-records-per-group=20 ", "--store-modules"

func TestDefaultsOverrideNoValue(t *testing.T) {
	for values, want := range map[string]string{
		"":                      exitsFlag + recordsFlag + modulesFlag,
		"capture.exitLogs=true": logsFlag + exitsFlag + recordsFlag + modulesFlag,
		"capture.mode=file":     recordsFlag,
		"capture.mode=none":     exitsFlag + recordsFlag,
		"capture.exits=false":   recordsFlag + modulesFlag,

		"capture.storeModules=false,retention.maxRecordsPerGroup=0":                     exitsFlag,
		"retention.maxRecordsPerGroup=1000000":                                          exitsFlag + "--max-records-per-group=1000000 " + modulesFlag,
		"capture.exits=null,capture.exitLogs=null,recommended=null,inspectCluster=null": exitsFlag + recordsFlag + modulesFlag,
	} {
		t.Run(values, func(t *testing.T) {
			t.Parallel() // it mostly waits for Helm
			if got := featureFlags(t, values); got != strings.TrimSpace(want) {
				t.Errorf("the flags are %q, want %q", got, want)
			}
		})
	}
}

// Ignoring recommended would lose the logs of exits, or store what it has turned off.
func TestChartRefusesValuesThatWouldNotApply(t *testing.T) {
	const valid = "image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls,"
	const optOuts = "capture.exits=false, capture.storeModules=false or retention.maxRecordsPerGroup=0"
	for values, want := range map[string]string{
		"recommended=true":                      "set capture.exitLogs=true",
		"recommended=false":                     optOuts,
		"recommended=true,capture.mode=file":    optOuts,
		"inspectCluster=false":                  "inspectCluster no longer exist",
		"capture.mode=none,capture.exits=false": "records only exits",
		"apiserver.port=null":                   "apiserver.port is empty: set it to a port",
		"capture.default=off":                   "one of 'enabled', 'disabled'",

		"image.registry=registry.example.io/coredump": "anybody can register that domain",
	} {
		t.Run(values, func(t *testing.T) {
			t.Parallel()
			checkRejected(t, map[string]string{valid + values: want})
		})
	}
}

func TestCaptureCanBeOffByDefault(t *testing.T) {
	t.Parallel()
	all := render(t, "--set=capture.default=disabled")
	checkFlags(t, all)
	if args := programArgs(t, all); !slices.Contains(args, "--capture-default=disabled") {
		t.Errorf("the programs have the arguments %q, want --capture-default=disabled", args)
	}
}

func TestOwnServiceAccountKeepsItsBinding(t *testing.T) {
	t.Parallel()
	all := render(t, "--set=gc.serviceAccount.create=false")
	var accounts []string
	for _, account := range list[*corev1.ServiceAccount](all) {
		accounts = append(accounts, account.Name)
	}
	subject := get[*rbacv1.ClusterRoleBinding](t, all, "coredump-gc").Subjects[0].Name
	if slices.Contains(accounts, "coredump-gc") || !slices.Contains(accounts, "coredump-apiserver") ||
		subject != "coredump-gc" || pod(t, all, "gc").Spec.ServiceAccountName != subject {
		t.Errorf("the chart creates %q and binds %s, want no account of gc, but its binding and its name in the pod", accounts, subject)
	}
}

func TestOnlyHelmGuardsTheNamespaceFromKubernetes130(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		all  objects
		want int
	}{
		"1.30":      {render(t, "--kube-version=v1.30.0-eks-1"), 2},
		"1.29":      {render(t, "--kube-version=v1.29.9"), 0},
		"kustomize": {build(t, "overlays/self-signed"), 0},
	} {
		if got := admissionObjects(t, c.all, "coredump-namespace"); len(got) != c.want {
			t.Errorf("%s: the policy for the namespace has the objects %q, want %d", name, got, c.want)
		}
	}
}

func TestDumpDirectoryFollowsMountsExceptInModeNone(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{
		"":                               true,
		"capture.mode=file":              true,
		"capture.mode=none":              false,
		"capture.mountPropagation=false": false,
		"capture.mode=none,capture.mountPropagation=true": true,
	} {
		mounts := pod(t, render(t, "--set="+values), "nodehandler").Spec.Containers[0].VolumeMounts
		if got := slices.ContainsFunc(mounts, func(m corev1.VolumeMount) bool { return m.MountPropagation != nil }); got != want {
			t.Errorf("with %q, a mount has a propagation: %t, want %t", values, got, want)
		}
	}
}

func TestPolicyOfGCIsValidWithAndWithoutItsExample(t *testing.T) {
	file, err := os.ReadFile("base/gc-policy.yaml")
	required.NoError(t, err)
	head, example, found := strings.Cut(string(file), "#\n")
	if !found {
		t.Fatalf("gc-policy.yaml has no example:\n%s", file)
	}
	for _, policy := range []string{string(file), head + strings.ReplaceAll(example, "# ", "")} {
		if err := gcError(t, policy); err != nil {
			t.Errorf("gc returns %v for this policy:\n%s", err, policy)
		}
	}
}
