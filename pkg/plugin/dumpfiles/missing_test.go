// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage/contextarchive"
)

func TestOneSentenceExplainsAMissingFile(t *testing.T) {
	var plain, storing, truncated, file v1alpha1.CoreDump
	storing.Status.Context = &v1alpha1.StoredContext{Files: []v1alpha1.ContextFile{{Name: contextarchive.DigestsFile, Size: 2}}}
	truncated.Status.Truncated = true
	file.Spec.Capture.Mode = v1alpha1.CaptureFile
	notFound := &fetch.StatusError{Code: http.StatusNotFound}
	withID := module{BuildID: "00ff"}
	for _, c := range []struct {
		dump        *v1alpha1.CoreDump
		file        missingFile
		why, advice string
	}{
		{&plain, missingFile{withID, notFound}, "stored no programs", "DEBUGINFOD_URLS"},
		{&plain, missingFile{module{executable: true}, errNotListed}, "no files without a build ID", "--executable"},
		{&plain, missingFile{withID, errors.New("disk full")}, "failed (disk full)", "--sysroot"},
		{&storing, missingFile{withID, notFound}, "more files than the node keeps open", "--sysroot"},
		{&storing, missingFile{module{digest: "ab"}, notFound}, "removed from the store", "--sysroot"},
		{&storing, missingFile{err: errNotListed}, "more files than the node keeps open", "--sysroot"},
		{&storing, missingFile{err: errNotHashed}, "could not read it in time", "--debugger-image"},
		{&storing, missingFile{err: errNotListed}, "on a volume, was overwritten", "--sysroot"},
		{&truncated, missingFile{err: errNotListed}, "truncated core", "--sysroot"},
		{&file, missingFile{withID, notFound}, "written to a file", "--debugger-image"},
	} {
		p := &ProgramFiles{Dump: c.dump, Missing: []missingFile{c.file, c.file}}
		var out strings.Builder
		p.Warn(&out)
		p.Warn(&out)
		_, rest, _ := strings.Cut(out.String(), c.why)
		sentence, _, _ := strings.Cut(rest, ".")
		if !strings.Contains(sentence, c.advice) || strings.Contains(rest, c.why) {
			t.Errorf("Warn printed %q, want one sentence with %q and %q", &out, c.why, c.advice)
		}
	}
}

func TestWaitingIsAdvisedOnlyForTenMinutes(t *testing.T) {
	var dump v1alpha1.CoreDump
	dump.Status.Context = &v1alpha1.StoredContext{Files: []v1alpha1.ContextFile{{Name: contextarchive.DigestsFile, Size: 2}}}
	for _, m := range []module{{digest: "ab"}, {BuildID: "00ff"}} {
		c := clustertest.New(t, func(a *cli.App) *cobra.Command {
			return &cobra.Command{Use: "warn", RunE: cluster.Run(a, func(_ context.Context, s *cluster.Session, _ []string) error {
				missing := []missingFile{{m, &fetch.StatusError{Code: http.StatusNotFound}}}
				(&ProgramFiles{Downloader: &Downloader{Session: s}, Dump: &dump, Missing: missing}).Warn(a.Out)
				return nil
			})}
		})
		for age, want := range map[time.Duration]bool{9 * time.Minute: true, 11 * time.Minute: false, -time.Minute: true, -time.Hour: false} {
			dump.Status.UploadTime = &metav1.Time{Time: clustertest.Now.Add(-age)}
			c.Expect(0, []string{"no file for"}, "warn")
			if strings.Contains(c.Out.String(), "try again in a minute") != want {
				t.Errorf("%v after the upload, Warn printed %q; want the advice to wait: %t", age, &c.Out, want)
			}
		}
	}
}

func TestOnlyTheExecutableAndFilesOnStacksAreNamed(t *testing.T) {
	long := strings.Repeat("/x", frames.MaxPath)
	var missing []missingFile
	for _, path := range []string{"/app", "/a", "/b", "/c", long} {
		missing = append(missing, missingFile{module{Path: path, executable: path == "/app"}, errNotListed})
	}
	stack := frames.Convert([]stacktrace.Frame{{Module: "/a"}, {Module: long}, {Module: "/b"}})
	for name, c := range map[string]struct {
		summary        *v1alpha1.CrashSummary
		named, counted string
	}{
		"no summary":    {nil, "/app, /a, /b, /c, /x", ""},
		"only location": {&v1alpha1.CrashSummary{Frames: stack[:1]}, "/app, /a, /b, /c, /x", ""},
		"no paths":      {&v1alpha1.CrashSummary{Frames: make([]v1alpha1.CrashFrame, 2)}, "/app, /a, /b, /c, /x", ""},
		"one thread":    {&v1alpha1.CrashSummary{Frames: stack[:2]}, "/app, /a, /x", "2 files"},
		"other stack":   {&v1alpha1.CrashSummary{Frames: stack[:2], Stacks: []v1alpha1.ThreadStack{{Frames: stack[2:]}}}, "/app, /a, /b, /x", "1 file"},
		"other thread":  {&v1alpha1.CrashSummary{Frames: stack[:2], Others: []v1alpha1.ThreadPlace{{CrashFrame: stack[2]}}}, "/app, /a, /b, /x", "1 file"},
	} {
		p := &ProgramFiles{Dump: &v1alpha1.CoreDump{Status: v1alpha1.CoreDumpStatus{Summary: c.summary}}, Missing: missing}
		var out strings.Builder
		p.Warn(&out)
		_, counted, _ := strings.Cut(out.String(), "The debugger lacks ")
		counted = strings.TrimSuffix(counted, " that no recorded stack uses.\n")
		if !strings.HasPrefix(out.String(), "warning: no file for "+c.named) || counted != c.counted {
			t.Errorf("%s: Warn printed %q, want the names %q and the count %q", name, &out, c.named, c.counted)
		}
	}
}
