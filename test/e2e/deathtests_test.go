// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

// suiteImage contains sh, and /suite (testdata/images/suite.cc) with the GoogleTest of Debian.
const suiteImage = "registry.example.com/suite:1"

func buildSuite(t *testing.T) image.Image {
	stacktest.Run(t, "g++", "-g", "-o", program("suite"), imageFiles+"suite.cc", "-lgtest_main", "-lgtest")
	i := imageWith(t, "sh", program("suite"))
	i.Files["suite"] = program("suite")
	return i
}

func TestBugAmongDeathTestsGetsItsCore(t *testing.T) {
	f := sideBySide(t)
	f.load(t, suiteImage)
	// A death test gets a core while its pod has fewer than 5.
	for name, test := range map[string]struct {
		command []string
		cores   int
	}{
		"bug-last":  {[]string{"/suite"}, 6}, // GoogleTest runs death tests first
		"bug-first": {[]string{"sh", "-c", "/suite --gtest_filter='Cart.*'; /suite --gtest_filter='*DeathTest.*'; exit 8"}, 5},
	} {
		t.Run(name, func(t *testing.T) {
			ns := f.namespace(t, name)
			user := f.user(t, ns)
			f.admin(t, "create", "rolebinding", "-n", ns, "view", "--clusterrole=view", "--user="+ns+"-developer")
			pod := crashing(ns, "runner", test.command...)
			pod.Spec.Containers[0].Image = suiteImage
			pod = f.create(t, recommended, pod)
			f.awaitEnd(t, pod)

			for _, c := range f.awaitCrashes(t, user, pod, v1alpha1.CoreMissing, 13-test.cores) {
				if c.Workload() != "pod/one-off-tasks" || !strings.Contains(c.Status.Core.Message, "the other half is reserved") {
					t.Errorf("a crash of %s has no core, because %s; want a death test and the reserved half", c.Workload(), c.Status.Core.Message)
				}
			}
			dumps := f.awaitDumps(t, user, pod, test.cores)
			bugs := slices.DeleteFunc(dumps, func(d v1alpha1.CoreDump) bool { return d.Workload() == "pod/one-off-tasks" })
			if len(bugs) != 1 || bugs[0].Workload() != "pod/runner" {
				t.Fatalf("the dumps without the death tests are %+v, want one of pod/runner", bugs)
			}
			bug := bugs[0]
			if out := gdb(t, program("suite"), f.download(t, user, bug), "bt"); !strings.Contains(out, "discount (coupon=0x0)") {
				t.Errorf("gdb does not show the bug:\n%s", out)
			}

			for command, want := range map[string]string{
				"info":                              "null pointer in discount",
				"info runner":                       "debug " + bug.Name,
				"download runner -o " + t.TempDir(): bug.Name,
			} {
				out := f.expectPlugin(t, user, []string{want}, append(strings.Fields(command), "-n", ns)...)
				if strings.Contains(out, "warning") || strings.Contains(out, "parse_") {
					t.Errorf("%s prints %q, want neither a warning nor a death test", command, out)
				}
			}
		})
	}
}
