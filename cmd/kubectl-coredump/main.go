// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command kubectl-coredump is the kubectl plugin that explains crashes and opens core dumps.
package main

import (
	"context"
	"os"
	"os/signal"

	"example.io/coredump/cmd/kubectl-coredump/app"
	"example.io/coredump/pkg/plugin/cli"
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
	return a.Run(ctx, app.Command(a), os.Args[1:])
}
