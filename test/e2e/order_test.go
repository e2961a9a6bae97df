// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The tests run in four groups, in this order. "make e2e GROUP=2" selects one of them.
//
//  1. The tests outside the next three lists run one at a time, and call deploy or alone. They need
//     their own installation, disturb the node handler or the store, count the crashes of the whole
//     node, or depend on a short time limit that no flag changes.
//  2. sideBySideTests run at the same time, on one installation.
//  3. collectingTests run at the same time, on an installation that collects volumes.
//  4. lastTests run gc on the shared store, or remove the installation.
var groups = flag.String("groups", "", "the numbers of the groups of tests to run, separated by commas (default: all)")

// sideBySideTests call sideBySide.
var sideBySideTests = []string{
	"TestBadRolloutSendsOneMessageWithCauseAndChange", "TestBugAmongDeathTestsGetsItsCore",
	"TestCorpusOfPackagedProgramsIsExplained", "TestDeaths",
	"TestDebugPodPassesPoliciesForItsRootAndItsLabels", "TestDebuggersOpenDumpsInPods", "TestDocumentedSessionsSucceed",
	"TestDownloadWithProgramsOpensInAnEditor", "TestDumpsAboveLimitAreTruncated", "TestEachCrashCountsOnceForItsWorkload",
	"TestGDBInAPodPrintsNoStaleRegisterOfGo", "TestGateNeverPassesWhatDoesNotRun", "TestGateStopsARolloutThatCrashes",
	"TestLimitOfOneByteKeepsTheStackTraceAndNoMemory", "TestPrintedRollbacksEndTheLoop", "TestQuickDeathsAreCountedOnce",
	"TestRecordsAndArchivesDescribeCrashes", "TestTickets", "TestVersions",
}

// collectingTests call collectSideBySide. A test of holders must run alone instead, because the
// node searches only one heap dump at a time.
var collectingTests = []string{
	"TestAdviceLeadsToADump", "TestFilesAreCollectedWhereThePodWritesThem", "TestHeapLoopFillsNeitherItsVolumeNorItsHour",
	"TestLateQuestionsGetTheSameAnswer", "TestAdviceSavesAHeapDumpInItsPod",
}

// lastTests run in this order, after all other tests. They must not depend on those tests, because
// GROUP=4, E2E=NAME and SHORT=1 can leave them out.
var lastTests = []string{
	"TestWayOfACoreInTheREADME", "TestKeptCoreKeepsItsProgram", "TestAdministratorFollowsTheManual",
	"TestAdminReportsTheProblemsOfItsJob", "TestCoreIsWholeWithoutSpace", "TestWayOfCoreFiles",
	"TestUninstallRestoresHostAfterKillAndUpgrade", "TestKustomizeRestoresThePatternOfFileMode",
	"TestHelmChart", "TestRelease", "TestTemporaryStore",
	"TestUpgradeFromReleaseWithKustomize", "TestUpgradeFromReleaseWithHelm",
	"TestFileModeOnANewNode", "TestRestrictedTenantsUseClaims", "TestFileModeRecipe",
	"TestHelmRestoresThePatternOfFileMode", "TestNeighborsCostNoCore",
}

// shortTests are the tests of CI, which "make e2e SHORT=1" runs. They follow a core from the kernel
// through the hostPath and through corepipe to S3, a download with RBAC, and gc. They also explain
// an exit without a core, and uninstall the project.
var shortTests = []string{
	"TestFileModeUploadsDumpsOfPodsWithMount", "TestDocumentedSessionsSucceed", "TestWayOfACoreInTheREADME",
	"TestWayOfCoreFiles", "TestUninstallRestoresHostAfterKillAndUpgrade",
}

// alone returns the fixture with the installation recommended, for a test that is not parallel.
func alone(t *testing.T) *fixture {
	t.Helper()
	return shareInstallation("recommended", func(f *fixture) {
		f.deploy(t, recommended.with(exactHourlyLimits))
		f.awaitReady(t)
	})
}

// sideBySide lets a test run at the same time as the other sideBySideTests. It returns the same
// fixture as alone. The test must change nothing but its own namespaces.
func sideBySide(t *testing.T) *fixture {
	t.Helper()
	joinGroup(t, 2)
	return alone(t)
}

// collectSideBySide is sideBySide for collectingTests.
func collectSideBySide(t *testing.T) *fixture {
	t.Helper()
	joinGroup(t, 3)
	return shareInstallation("collecting", func(f *fixture) {
		f.deployCollecting(t, pipe.with("--upload-heap-dumps", exactHourlyLimits))
	})
}

// joinGroup makes a test parallel. It fails unless the list of the group names the test.
func joinGroup(t *testing.T, group int) {
	t.Helper()
	if name, _, _ := strings.Cut(t.Name(), "/"); groupOf(name) != group {
		t.Fatalf("%s is in group %d, want %d: add it to sideBySideTests (2) or collectingTests (3)", name, groupOf(name), group)
	}
	t.Parallel()
}

// groupOf returns the number of a test's group.
func groupOf(test string) int {
	switch {
	case slices.Contains(sideBySideTests, test):
		return 2
	case slices.Contains(collectingTests, test):
		return 3
	case slices.Contains(lastTests, test):
		return 4
	}
	return 1
}

// shareInstallation calls install unless another test has done so.
func shareInstallation(name string, install func(*fixture)) *fixture {
	f := &shared
	f.installing.Lock()
	defer f.installing.Unlock()
	if f.installed != name {
		install(f)
		f.installed = name
	}
	return f
}

// together runs subtests at the same time on the installation of a mode, and waits for them. They
// must change nothing but their own namespaces.
func together(t *testing.T, m mode, tests map[string]func(*testing.T, mode)) {
	t.Run("together", func(t *testing.T) {
		for _, name := range slices.Sorted(maps.Keys(tests)) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				tests[name](t, m)
			})
		}
	})
}

// runInOrder runs the selected tests, and returns the exit code. Package testing runs parallel
// tests last, so each later batch needs another call of Run.
func runInOrder(m *testing.M, selected []string) (code int) {
	first := slices.DeleteFunc(slices.Clone(selected), func(name string) bool { return groupOf(name) != 1 })
	batches := slices.AppendSeq([][]string{first, sideBySideTests, collectingTests}, slices.Chunk(lastTests, 1))
	all := listTests(".")
	for _, batch := range batches {
		others := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
			return slices.Contains(batch, name) && slices.Contains(selected, name)
		})
		if len(others) < len(all) {
			_ = flag.Set("test.skip", anyOf(others)) // -test.run can select subtests
			code = max(code, m.Run())
		}
	}
	return code
}

// selectTests returns the tests that both -groups and -test.run select. It returns an error if
// there is none. Package testing would only warn, and not before the cluster has started.
func selectTests() ([]string, error) {
	selected, err := selectByName()
	if err != nil || *groups == "" {
		return selected, err
	}
	if !regexp.MustCompile(`^[1-4](,[1-4])*$`).MatchString(*groups) {
		return nil, fmt.Errorf("GROUP=%s: must be 1, 2, 3 or 4, or several of them, as in GROUP=2,3", *groups)
	}
	selected = slices.DeleteFunc(slices.Clone(selected), func(name string) bool {
		return !strings.Contains(*groups, strconv.Itoa(groupOf(name)))
	})
	if len(selected) == 0 {
		return nil, fmt.Errorf("GROUP=%s contains none of the tests that E2E or SHORT selects; omit GROUP", *groups)
	}
	return selected, nil
}

// selectByName returns the tests that -test.run selects. With -test.short, it sets that flag to
// shortTests. It returns an error if no test is selected, or if a list above has an unknown name.
func selectByName() ([]string, error) {
	all := listTests(".")
	for _, name := range slices.Concat(sideBySideTests, collectingTests, lastTests, shortTests) {
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("order_test.go lists %s, but there is no such test", name)
		}
	}
	run := flag.Lookup("test.run").Value
	selection := run.String()
	if testing.Short() {
		if selection != "" {
			return nil, errors.New("SHORT=1 and E2E=NAME both select tests; set only one of them")
		}
		return shortTests, run.Set(anyOf(shortTests))
	}
	if selected := listTests(cmp.Or(subtests.ReplaceAllString(selection, ""), ".")); len(selected) > 0 {
		return selected, nil
	}
	return nil, fmt.Errorf("E2E=%s: must be a regular expression that matches one of these tests:\n%s",
		selection, strings.Join(all, "\n"))
}

// subtests matches the parts of -test.run that select subtests, as in TestA/x|TestB/(y|z).
var subtests = regexp.MustCompile(`/(\([^)]*\)|[^|])*`)

// listTests returns the tests that match a regular expression, or none if it is invalid.
func listTests(pattern string) []string {
	names, _ := exec.Command(os.Args[0], "-test.list="+pattern).Output()
	return strings.Fields(string(names))
}

// anyOf returns a regular expression that matches only the given tests.
func anyOf(names []string) string { return "^(" + strings.Join(names, "|") + ")$" }
