// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/editor"
	"example.io/coredump/test/required"
)

const cartSource = `package main

type order struct {
	cents    int
	discount *int
}

//go:noinline
func total(o *order) int {
	return o.cents - *o.discount
}

func main() { println(total(&order{cents: 1042})) }
`

// No debug file has the build ID of a program that was linked with -s -w.
func TestAdviceForAStrippedGoProgramLeadsToItsLine(t *testing.T) {
	required.Programs(t, "go", "dlv")
	workspace := t.TempDir()
	required.NoError(t, os.WriteFile(filepath.Join(workspace, "cart.go"), []byte(cartSource), 0o600))
	stacktest.Run(t, "sh", "-ec", `cd "$0"; echo 'module example.com/cart' >go.mod; export GOFLAGS= CGO_ENABLED=0
		go build -trimpath -ldflags='-s -w' -o stripped; go build -trimpath -o unstripped`, workspace)
	program := filepath.Join(workspace, "stripped")
	core, _ := stacktest.Crash(t, program)
	c := newCluster(t)
	c.Dump("checkout", time.Hour, clustertest.Read(t, core)).Status.Summary = &v1alpha1.CrashSummary{
		BuildID: dumpfiles.BuildID(program), TID: 1, Frames: []v1alpha1.CrashFrame{{Function: "main.total", Address: "0x1000", Module: program}},
	}
	withPrograms(c, []string{"add --executable=FILE", "docs/languages.md#stripped-go-programs"})
	if strings.Contains(c.Err.String(), "--symbol-path") {
		t.Errorf("download printed %q, want no advice to use --symbol-path", &c.Err)
	}
	if page := clustertest.Read(t, repository+"/docs/languages.md"); !strings.Contains(string(page), "# Stripped Go programs\n") {
		t.Error("docs/languages.md lacks the section that the advice names")
	}
	saved := withPrograms(c, nil, "--executable="+filepath.Join(workspace, "unstripped"))
	e := editor.Editor{Repository: repository, Workspace: workspace, BuildPath: "example.com/cart"}
	e.Expect(t, editor.Go, saved, editor.Place{Function: "main.total", File: "cart.go", Source: "*o.discount", Variable: "o.cents", Value: "1042"})
}
