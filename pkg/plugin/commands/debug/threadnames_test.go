// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"fmt"
	"net/http"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/required"
)

func TestDebuggerPrintsTheNamesOfThreads(t *testing.T) {
	_, _, file := stacktest.CrashInLibrary(t)
	content := clustertest.Read(t, file)
	core, err := corefile.Open(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	d := c.Dump("checkout", time.Hour, content)
	infoThreads := []string{"--", "-batch", "-ex", "info threads"}
	open(c, []string{`"server"`}, infoThreads...)

	c.AddContext(d, contextarchive.File{Name: "proc/threads", Data: fmt.Appendf(nil, "%d %q\n", core.CrashInfo().TID, "gc \"<&\x1b")})
	open(c, []string{`"gc \"<&\x1b"`}, infoThreads...)
	t.Run("lldb", func(t *testing.T) {
		required.Programs(t, "lldb")
		open(c, []string{`name = 'gc \"<&\x1b'`}, "--debugger=lldb", "--", "--batch", "-o", "thread list")
	})
	c.Locked(func() { c.Contexts[d.Name] = c.Contexts[d.Name][:20] })
	open(c, []string{`"server"`}, infoThreads...)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		context := r.URL.Query().Get("format") == "context.tar.zst"
		if context {
			clustertest.Refuse(w, apierrors.NewBadRequest("parameter format")) // as earlier versions
		}
		return context
	}
	open(c, []string{`"server"`}, infoThreads...)
}
