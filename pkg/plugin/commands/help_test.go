// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestHelpListsEachCommandInAGroupAndInfoFirst(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Expect(0, nil, "--help")
	text := c.Out.String()
	if first := regexp.MustCompile(`Commands:\n  (\w+)`).FindStringSubmatch(text); first == nil || first[1] != "info" {
		t.Errorf("the first command is %q, want info:\n%s", first, text)
	}
	for _, command := range Command(cli.New()).Commands() {
		if command.GroupID == "" || strings.Count(text, "\n  "+command.Name()+"  ") != 1 {
			t.Errorf("want %s once, in a group:\n%s", command.Name(), text)
		}
	}
}

func TestOnlyOptionsDescribesGlobalFlags(t *testing.T) {
	c := clustertest.New(t, Command)
	root := Command(cli.New())
	c.Expect(0, nil, "options")
	root.PersistentFlags().VisitAll(func(f *pflag.Flag) {
		if !regexp.MustCompile(`(?m)^  .{4}--` + f.Name + `( |$)`).MatchString(c.Out.String()) {
			t.Errorf("options does not describe --%s:\n%s", f.Name, &c.Out)
		}
	})
	for _, args := range [][]string{{"--help"}, {"info", "--help"}} {
		c.Expect(0, []string{`"kubectl coredump options"`}, args...)
		if strings.Contains(c.Out.String(), "--kubeconfig") {
			t.Errorf("%v prints the global flags:\n%s", args, &c.Out)
		}
	}
}

func TestGlobalFlagsWorkBeforeAndAfterTheCommand(t *testing.T) {
	c := clustertest.New(t, Command)
	for _, args := range [][]string{{"--context=none", "list"}, {"list", "--context=none"}} {
		c.Expect(1, []string{`context "none" does not exist`}, args...)
	}
}
