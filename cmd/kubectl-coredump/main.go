// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command kubectl-coredump is the kubectl plugin that explains crashes and opens core dumps.
package main

import (
	"context"
	"os"
	"os/signal"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/commands"
)

func main() {
	os.Exit(run())
}

func run() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends the program immediately
	// The other signals stay handled, because closing a terminal can send two.
	ctx, stop = signal.NotifyContext(ctx, cli.StopSignals()...)
	defer stop()
	a := cli.New()
	root := commands.Command(a)
	// Commands explain failed requests themselves, but the output of notify is its log.
	if cmd, _, err := root.Find(os.Args[1:]); err != nil || cmd.Name() != "notify" {
		klog.SetLogger(klog.Logger{}) // discards all lines
	}
	return a.Run(ctx, root, os.Args[1:])
}
