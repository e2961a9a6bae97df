// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// checkSelection returns an error if -test.run selects no test. Package testing would only warn,
// and not before the cluster has started.
func checkSelection() error {
	selection := flag.Lookup("test.run").Value.String()
	test, _, _ := strings.Cut(selection, "/")
	names, err := exec.Command(os.Args[0], "-test.list="+cmp.Or(test, ".")).Output()
	if err == nil && len(names) > 0 {
		return nil
	}
	names, _ = exec.Command(os.Args[0], "-test.list=.").Output()
	return fmt.Errorf("E2E=%s: must be a regular expression that matches one of these tests:\n%s", selection, names)
}
