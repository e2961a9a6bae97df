// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"io"

	"github.com/spf13/pflag"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// handlerFlags are the flags that determine what a node handler stores.
type handlerFlags struct {
	mode  string
	exits bool
}

// flagsOf returns the flags in the spec of a node handler, with the defaults of that program.
func flagsOf(spec *corev1.PodSpec) (f handlerFlags) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.StringVar(&f.mode, "capture", "pipe", "")
	flags.BoolVar(&f.exits, "capture-exits", false, "")
	for _, c := range spec.Containers {
		_ = flags.Parse(c.Args) // with an invalid value, the pods fail
	}
	return f
}

// stores says what the node handlers with a spec store.
func stores(spec *corev1.PodSpec) string {
	switch f := flagsOf(spec); {
	case f.mode == "none":
		return "record exits, but no cores (mode none)"
	case f.mode == "file" && f.exits:
		return "upload the core files that pods write, and store exits (mode file)"
	case f.mode == "file":
		return "upload the core files that pods write, but store no exits (mode file)"
	case f.exits:
		return "store cores and exits (mode " + f.mode + ")"
	default:
		return "store cores, but no exits (mode " + f.mode + ")"
	}
}

func usesModeFile(d *appsv1.DaemonSet) bool { return flagsOf(&d.Spec.Template.Spec).mode == "file" }
