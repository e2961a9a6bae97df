// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestReportSaysWhatToSaveBeforeItChangesALimit(t *testing.T) {
	c := clustertest.New(t, Command)
	end := endWithSpec(t, c, fullJavaHeap, "java.lang.OutOfMemoryError: Java heap space\nDumping heap to /tmp/a.hprof ...\nHeap dump file created",
		"volumes: [{name: v, emptyDir: {}}], volumeMounts: [{name: v, mountPath: /tmp}]")
	c.Expect(0, []string{"-Xmx"}, "report", end.Name, "--with-log")
	if before, _, _ := strings.Cut(c.Out.String(), "-Xmx"); !strings.Contains(before, "kubectl annotate pod") {
		t.Errorf("report prints\n%swant the command that saves the heap dump before the advice about -Xmx", &c.Out)
	}
}
