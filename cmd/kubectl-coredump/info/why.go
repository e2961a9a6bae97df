// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/plugin/pages"
)

// why writes the first lines about a crash: its error, why the process did not continue, and the
// last words of the program.
func (d describer) why(c *v1alpha1.PodCrash, log crashlog.Log) {
	p := &c.Spec.Process
	if s := c.Status.Summary; s != nil {
		d.lines(crash.Text(p.SignalName, s)+cli.Enclose(", ", pages.SinceStart(c), ""), s.Hang)
	}
	d.lines(crash.FormatRemark(p))
	d.lines(pages.Advice(c)...)
	d.log(log)
}

// log writes up to three lines of a log, and a note if it is missing.
func (d describer) log(log crashlog.Log) {
	for _, line := range log.Lines() {
		fmt.Fprintln(d.w, line)
	}
	d.lines(log.Note)
}

// lines writes the texts that are not empty. They can come from the crashed process.
func (d describer) lines(texts ...string) {
	for _, text := range texts {
		fmt.Fprint(d.w, cli.Enclose("", cli.Line(text), "\n"))
	}
}
