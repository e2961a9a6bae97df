// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"strings"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/gcresult"
)

// format describes the valid values of an argument. Each value must have a format before it goes
// into a Job, because Kubernetes expands $(VARIABLE) in it, and gc splits it at commas.
type format struct {
	description string
	valid       func(string) bool
}

var (
	namespaceName = format{"the name of a namespace", storage.ValidNamespaceOrUnknown}
	nameAndUID    = format{"NAME/UID, as kubectl coredump admin list prints it", func(s string) bool {
		name, uid, _ := strings.Cut(s, "/")
		return storage.ValidNamespace(name) && storage.ValidUID(uid)
	}}
	clusterUID  = format{"the UID of a cluster, as kubectl coredump admin list prints it", storage.ValidUID}
	confirmCode = format{"the 16 hexadecimal digits that a dry run has printed", gcresult.ValidCode}
)

// check returns an error for the first invalid value. what is a flag, or "argument".
func (f format) check(what string, values ...string) error {
	for _, value := range values {
		if !f.valid(value) {
			return cli.Usagef("invalid %s %q: must be %s", what, value, f.description)
		}
	}
	return nil
}

// arguments requires one or more arguments with the format.
func (f format) arguments(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cli.Usagef("specify %s", f.description)
	}
	return f.check("argument", args...)
}

// repeat returns a flag once for each value, because Linux limits the length of one argument.
func repeat(flag string, values ...string) (args []string) {
	for _, value := range values {
		args = append(args, flag+"="+value)
	}
	return args
}
