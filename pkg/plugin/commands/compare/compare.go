// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package compare contains the command compare, which compares the variables of several dumps.
package compare

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/variables"
	"example.io/coredump/pkg/util/words"
)

// options are the flags of the command compare.
type options struct {
	filter                      cluster.Filter
	executable, sysroot, output string
}

// comparison is the output of compare as JSON.
type comparison struct {
	// Dumps are the names of the compared dumps.
	Dumps    []string            `json:"dumps"`
	Findings []variables.Finding `json:"findings"`
	// NotCompared contains the values that are equal in all crashes, if there are no findings.
	NotCompared []variables.Finding `json:"notCompared,omitempty"`
}

// maxNotCompared limits the lines of text with values that were not compared.
const maxNotCompared = 20

const long = `compare reads the variables of the function that info names, and of its callers, in several core
dumps. A healthy call is the same function in a thread that did not crash. compare prints the values
that all crashes have, but few healthy calls. They often show the cause of a crash. If there are too
few healthy calls, as in programs with one thread, it prints the values that are equal in all
crashes, marked as not compared.

compare reads three dumps of a crash group, of different pods if possible. For one pod, crash or workload,
it uses the group of the newest crash. For several names, it reads the newest dump of each.

It needs gdb 12 or later with Python and XML on your machine, and reads only small parts of each
core. It prints values from the memory of the processes, which can be secrets, and does not store
them. On Windows, run it in WSL.

The programs must be written in C, C++ or Rust, and have debug information. If the program in the image
was stripped, specify the original with --executable, or set DEBUGINFOD_URLS.

A value can be the cause or an effect. At most one comparison in twenty prints a coincidence.
Healthy calls exist only if other threads wait in the same functions, and fewer than ten prove
little. With --output=json, the values that were not compared are in notCompared.

compare follows two pointers from each variable. It knows strings, vectors and smart pointers of
libstdc++, and strings, vectors and enums of Rust, but no elements of containers. It finds the
libraries like debug. It cannot read cores that are stored with gzip, and refuses Go programs, whose
values gdb shows wrongly. The package gdb-minimal of Debian lacks Python.

A malicious core can attack the debugger. Do not compare dumps of untrusted processes.`

// secretValues is the first line of the output.
const secretValues = "These values come from the memory of the processes, and can be secrets."

// Command returns the command compare.
func Command(a *cli.App) *cobra.Command {
	o := &options{filter: cluster.Filter{Latest: 1}}
	cmd := &cobra.Command{
		Use:   "compare NAME...",
		Short: "Show which values of variables crashes have in common",
		Long:  long + "\n\n" + cluster.NamesHelp,
		Example: "  kubectl coredump compare group/checkout-0123456789 -n shop\n" +
			"  kubectl coredump compare group/checkout-0123456789 -n shop \\\n" +
			"    --executable=./checkout -o json",
		Args:              func(cmd *cobra.Command, args []string) error { return cli.OneArgument(cmd, args[:min(len(args), 1)]) },
		ValidArgsFunction: cluster.Complete(a, cluster.WithGroups(cluster.CrashNames)),
		RunE:              cluster.Run(a, o.run),
	}
	f := cmd.Flags()
	o.filter.AddSelector(f)
	f.StringVar(&o.executable, "executable", "", "path of the crashed executable on your machine, with debug information")
	f.StringVar(&o.sysroot, "sysroot", "", "directory on your machine with the files of the crashed container")
	f.StringVarP(&o.output, "output", "o", "", "output format: json")
	cli.LimitFlag(cmd, "output", []string{"json"})
	return cmd
}

// run compares the dumps that the arguments name, and prints the result.
func (o *options) run(ctx context.Context, s *cluster.Session, args []string) error {
	s = s.WithoutStacks()
	for flag, path := range map[string]string{"executable": o.executable, "sysroot": o.sysroot} {
		if _, err := os.Stat(path); err != nil && path != "" {
			return cli.Usagef("--%s: %w", flag, err)
		}
	}
	dumps, err := findDumps(ctx, s, o.filter, args, o.executable)
	if err != nil {
		return err
	}
	if o.output == "" {
		fmt.Fprintln(s.App.Out, secretValues)
	} else {
		fmt.Fprintln(s.App.ErrOut, "warning: "+secretValues)
	}
	fmt.Fprintln(s.App.ErrOut, "warning: a core can attack the debugger. Do not compare dumps of untrusted pods.")
	crashes, err := readVariables(ctx, s, dumps, o)
	if err != nil {
		return err
	}
	c := comparison{Findings: variables.Rank(crashes)}
	if len(c.Findings) == 0 {
		c.NotCompared = variables.Equal(crashes)
	}
	if o.output != "" {
		for _, d := range dumps {
			c.Dumps = append(c.Dumps, d.Name)
		}
		return cli.Marshal(s.App.Out, c, o.output)
	}
	return s.App.Print(func(w io.Writer) {
		if len(c.Findings) == 0 {
			fmt.Fprintln(w, nothingFound(crashes))
		}
		if len(c.NotCompared) > 0 {
			fmt.Fprintln(w, "These values are equal in all crashes. There are too few healthy calls to show whether they are unusual:")
		}
		shown := min(len(c.NotCompared), maxNotCompared)
		for _, f := range slices.Concat(c.Findings, c.NotCompared[:shown]) {
			fmt.Fprintln(w, f.Text)
		}
		if more := len(c.NotCompared) - shown; more > 0 {
			fmt.Fprintf(w, "--output=json prints %d more.\n", more)
		}
	})
}

// nothingFound explains why crashes have nothing in common.
func nothingFound(crashes []*variables.Values) string {
	function := cli.Line(crashes[0].Frames[0].Function)
	threads := 0
	for _, c := range crashes {
		threads += c.Threads()
	}
	if threads == 0 {
		return fmt.Sprintf("There is nothing to compare the %d crashes with: no other thread was in %s or its callers.", len(crashes), function)
	}
	return fmt.Sprintf("The %d crashes have no unusual value in common, compared with %s in %s or its callers.",
		len(crashes), words.Count(threads, "healthy thread"), function)
}
