// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"example.io/coredump/test/required"
)

// fakeMake appends its arguments and any inherited selection to the file calls. It fails for the
// target in FAILS, or gets a Ctrl-C if that is test-unit. Its quick tests leave out three tests.
const fakeMake = `#!/bin/sh
printf '%s\n' "${UNPRIVILEGED:+unprivileged }$*$SHORT$RUN$MAKEFLAGS" >>calls
if [ "$1" = test ]; then
  printf '{"Action": "skip", "Package": "%s", "Test": "%s"}\n' shop TestPay shop TestCart/empty mail TestSend
fi
if [ "$1 $FAILS" = "test-unit test-unit" ]; then kill -INT 0; fi
[ "$1" != "$FAILS" ]
`

// runStages runs hack/run-stages.sh with two checks and fakeMake. It returns the calls of make.
func runStages(t *testing.T, program, part, fails string) (calls []string, output string, err error) {
	t.Helper()
	script, err := os.ReadFile("../run-stages.sh")
	required.NoError(t, err)
	executable := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text), Mode: 0o755} }
	dir := t.TempDir()
	required.NoError(t, os.CopyFS(dir, fstest.MapFS{
		"hack/run-stages.sh":   executable(string(script)),
		"hack/unprivileged.sh": executable("#!/bin/sh\nUNPRIVILEGED=1 exec \"$@\"\n"),
		"bin/make":             executable(fakeMake),
		"bin/go":               executable("#!/bin/sh\nmkdir -p \"$3\" && ln -s \"$PROGRAM\" \"$3/stages\"\n"),
		"bin/mv":               executable("#!/bin/sh\n"), // leaves the logs of a real run
	}))
	cmd := exec.CommandContext(t.Context(), "setsid", "--wait", "env", "--default-signal=INT", // like a terminal
		"SHORT=1", "RUN=TestPay", "MAKEFLAGS=RUN=TestPay", dir+"/hack/run-stages.sh", part, "format", "lint")
	cmd.Env = append(os.Environ(), "PATH="+dir+"/bin:"+os.Getenv("PATH"), "PROGRAM="+program, "FAILS="+fails)
	out, err := cmd.CombinedOutput()
	log, _ := os.ReadFile(dir + "/calls")
	return splitLines(string(log)), string(out), err
}

func TestStagesRunInOrderUntilTheBuildOrACheckFails(t *testing.T) {
	required.Programs(t, "bash", "setsid")
	program := filepath.Join(t.TempDir(), "stages")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("go build failed: %v\n%s", err, out)
	}
	build := []string{"build"}
	unit := []string{
		"verify-format", "verify-lint", "unprivileged test", `test-unit PKG=mail shop RUN=^(TestCart|TestPay|TestSend)\b`,
	}
	ci := slices.Concat(build, unit, []string{"test-integration SHORT=1", "e2e SHORT=1"})
	code := slices.Concat(unit, []string{"test-race", "test-orders"})
	node := []string{"test-integration", "e2e GROUP=1,2,3", "soak SOAK=1m"}
	install := []string{"e2e GROUP=4", "e2e-vm", "test-unit-vm", "e2e-k3s", "test-demo"}
	all := slices.Concat(build, code, node, install)
	for name, c := range map[string]struct {
		part, fails string
		want        []string
	}{
		"CI":                  {"ci", "", ci},
		"code":                {"code", "", slices.Concat(build, code)},
		"node":                {"node", "", slices.Concat(build, node)},
		"install":             {"install", "", slices.Concat(build, install)},
		"all":                 {"all", "", all},
		"the build fails":     {"all", "build", ci[:1]},
		"a check fails":       {"all", "verify-format", ci[:2]},
		"a quick test fails":  {"ci", "test", ci},
		"Ctrl-C":              {"all", "test-unit", ci[:5]},
		"a later test fails":  {"all", "test-race", all},
		"the last test fails": {"all", "test-demo", all},
	} {
		calls, out, err := runStages(t, program, c.part, c.fails)
		if !slices.Equal(calls, c.want) {
			t.Errorf("%s: the calls of make are\n%q\nwant\n%q", name, calls, c.want)
		}
		mustFail := c.fails != ""
		if (err != nil) != mustFail || strings.Contains(out, "\n=== Failed in "+c.fails) != mustFail {
			t.Errorf("%s: the script ends with %v, want a failure in its status and its summary: %t\n%s",
				name, err, mustFail, out)
		}
	}
}
