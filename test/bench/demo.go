// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
)

// demo measures the CPU time of the first "make demo" on a machine: without compiled packages, but
// with the source code of the modules. If the programs of Kubernetes can be downloaded, this does
// not include their compilation.
var demo = benchmark{
	results:   []result{{name: "demo_cold_cpu_minutes", Unit: "min", most: 25}},
	onRequest: "demo",
	measure: func(ctx context.Context, b *bench) (values, error) {
		cmd := exec.CommandContext(ctx, "make", "demo")
		cmd.Env = append(os.Environ(), "DEMO_EXIT=1", "GOCACHE="+filepath.Join(b.dir, "go-build"), "COREDUMP_CACHE="+filepath.Join(b.dir, "tools"))
		cmd.Stdout = os.Stderr
		cmd.Stderr = os.Stderr
		if err := cmd.Run(); err != nil {
			return nil, err
		}
		return values{"demo_cold_cpu_minutes": (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Minutes()}, nil
	},
}
