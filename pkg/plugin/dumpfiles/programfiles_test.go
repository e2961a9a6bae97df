// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/required"
)

func TestBuildID(t *testing.T) {
	if id := BuildID("/proc/self/exe"); id != "" && len(id) < 16 {
		t.Errorf("build ID of this test is %q", id)
	}
	want, err := exec.Command("sh", "-c", "readelf -n /bin/sh | sed -n 's/.*Build ID: //p'").Output()
	if err != nil || len(want) == 0 {
		required.Missing(t, "no readelf (binutils)")
	}
	if id := BuildID("/bin/sh"); id != strings.TrimSpace(string(want)) {
		t.Errorf("build ID of /bin/sh is %q, want %q", id, want)
	}
}

// A truncated core does not contain the build IDs of all files.
func TestSysrootNeedsNoBuildIDs(t *testing.T) {
	p := &ProgramFiles{Sysroot: t.TempDir()}
	want := filepath.Join(p.Sysroot, "server")
	if err := os.WriteFile(want, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := p.find(t.Context(), module{Path: "/../server"}, nil); got != want || err != nil {
		t.Errorf("found %q, %v, want %s", got, err, want)
	}
}

// compare collects the files of several dumps, and the tag of their image can have moved.
func TestNextDumpReusesOnlyFilesWithTheSameDigest(t *testing.T) {
	c := clustertest.New(t, func(a *cli.App) *cobra.Command {
		return &cobra.Command{Use: "collect", RunE: cluster.Run(a, printPrograms)}
	})
	c.Modules = map[string][]byte{}
	for pod, program := range map[string]string{"a": "old", "b": "new", "c": "old"} {
		sum := fmt.Sprintf("%x", sha256.Sum256([]byte(program)))
		c.Modules[sum] = []byte(program)
		digests := contextarchive.EncodeDigests([]contextarchive.Digest{{Executable: true, SHA256: sum}})
		c.AddContext(c.Dump(pod, time.Hour, nil), contextarchive.File{Name: contextarchive.DigestsFile, Data: digests})
	}
	var downloads atomic.Int32
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("module") {
			downloads.Add(1)
		}
		return false
	}
	c.Expect(0, []string{"a: old", "b: new", "c: old"}, "collect")
	if n := downloads.Load(); n != 2 {
		t.Errorf("%d downloads, want one for each of the 2 programs", n)
	}
}

// printPrograms prints the content of the linked executable of each dump.
func printPrograms(ctx context.Context, s *cluster.Session, _ []string) error {
	dumps, err := s.Dumps.CoredumpV1alpha1().CoreDumps(s.Namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	p, err := (&Downloader{Session: s}).NewProgramFiles(nil)
	if err != nil {
		return err
	}
	defer p.Close()
	for i := range dumps.Items {
		p.Dump = &dumps.Items[i]
		p.Collect(ctx, corefile.CrashInfo{Executable: "/app/server", Modules: []corefile.Module{{Path: "/app/server"}}})
		content, _ := os.ReadFile(filepath.Join(p.Links, "app", "server"))
		fmt.Fprintf(s.App.Out, "%s: %s\n", p.Dump.Spec.PodName, content)
	}
	return nil
}
