// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/util/gcresult"
)

// The exit codes with which gc refuses a part of an operation, or all of it.
const gcIncomplete, gcInvalid = 1, 2

// outcome describes a run of gc that has exited.
type outcome struct {
	job string
	op  operation
	end *corev1.ContainerStateTerminated
	// Result is the zero value unless hasResult is true.
	gcresult.Result
	hasResult bool
	// unprinted is the message, safe for a terminal, unless the log has shown it.
	unprinted string
	// logErr is nil if the whole log is printed.
	logErr error
}

func newOutcome(job string, op operation, end *corev1.ContainerStateTerminated) *outcome {
	result, err := gcresult.Decode(end.Message)
	return &outcome{job: job, op: op, end: end, Result: result, hasResult: err == nil}
}

// refused reports whether gc has refused the operation or a part of it, and has said why.
func (o *outcome) refused() bool {
	return o.hasResult && (o.end.ExitCode == gcIncomplete || o.end.ExitCode == gcInvalid)
}

// report prints the message, and returns the error of the command. A missing log fails only a run
// that changes no data, because the log is all that such a run produces.
func (o *outcome) report(a *cli.App) error {
	fmt.Fprint(a.Out, cli.Enclose("", o.unprinted, "\n"))
	if o.logErr != nil {
		if !o.op.changesData() {
			return o.logErr
		}
		fmt.Fprintln(a.ErrOut, "warning:", cli.Message(o.logErr))
	}
	exit := fmt.Sprintf("gc exited with code %d in job/%s", o.end.ExitCode, o.job)
	switch code := o.end.ExitCode; {
	case code == 0:
		return nil
	case o.refused():
		return cli.Exit(cli.ExitOther)
	case o.hasResult:
		return cli.Errorf(cli.ExitIncomplete, "%s", exit)
	case code == gcIncomplete:
		return cli.Errorf(cli.ExitOther, "%s", exit)
	case code == gcInvalid:
		return cli.Errorf(cli.ExitOther, "%s, without a result; gc may need an upgrade, because 0.13.0 does not support admin", exit)
	}
	return cli.Errorf(cli.ExitIncomplete, "%s: %s", exit, strings.TrimSpace(o.end.Reason+" "+o.end.Message))
}
