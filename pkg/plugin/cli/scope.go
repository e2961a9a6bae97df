// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"regexp"
	"strings"
)

// Scope returns the flags that a printed command needs to reach a namespace of the same cluster,
// such as "-n shop --context=prod".
func (a *App) Scope(namespace string) string { return "-n " + quote(namespace) + a.ClusterFlags() }

// ClusterFlags returns the flags of the command line that select entries of a kubeconfig, each
// after a space. It omits credentials, because users paste printed commands into tickets.
func (a *App) ClusterFlags() string {
	flag := func(name string, value *string) string {
		if *value == "" {
			return ""
		}
		return " --" + name + "=" + quote(*value)
	}
	c := a.Config
	return flag("kubeconfig", c.KubeConfig) + flag("context", c.Context) + flag("cluster", c.ClusterName) + flag("user", c.AuthInfoName)
}

// plainWord matches the words that have no meaning to a shell.
var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// quote returns s as one word for a POSIX shell.
func quote(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(Line(s), "'", `'\''`) + "'"
}
