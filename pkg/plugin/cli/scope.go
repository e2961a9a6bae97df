// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import "example.io/coredump/pkg/util/safetext"

// Scope returns the flags that a printed command needs to reach a namespace of the same cluster,
// such as "-n shop --context=prod".
func (a *App) Scope(namespace string) string { return "-n " + Quote(namespace) + a.ClusterFlags() }

// ClusterFlags returns the flags of the command line that select entries of a kubeconfig, each
// after a space. It omits credentials, because users paste printed commands into tickets.
func (a *App) ClusterFlags() string {
	flag := func(name string, value *string) string {
		if *value == "" {
			return ""
		}
		return " --" + name + "=" + Quote(*value)
	}
	c := a.Config
	return flag("kubeconfig", c.KubeConfig) + flag("context", c.Context) + flag("cluster", c.ClusterName) + flag("user", c.AuthInfoName)
}

// Quote returns s as one word for a POSIX shell, and safe for a terminal.
func Quote(s string) string { return safetext.ShellWord(Line(s)) }
