// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/storage/contextarchive"
)

func TestOneSentenceExplainsAMissingFile(t *testing.T) {
	var plain, storing, truncated, file v1alpha1.CoreDump
	storing.Status.Context = &v1alpha1.StoredContext{Files: []v1alpha1.ContextFile{{Name: contextarchive.DigestsFile, Size: 2}}}
	truncated.Status.Truncated = true
	file.Spec.Capture.Mode = v1alpha1.CaptureFile
	notFound := &fetch.StatusError{Code: http.StatusNotFound}
	withID := module{Module: corefile.Module{BuildID: "00ff"}}
	for _, c := range []struct {
		dump        *v1alpha1.CoreDump
		file        missingFile
		why, advice string
	}{
		{&plain, missingFile{withID, notFound}, "stored no programs", "DEBUGINFOD_URLS"},
		{&plain, missingFile{module{executable: true}, errNotListed}, "no files without a build ID", "--executable"},
		{&plain, missingFile{withID, errors.New("disk full")}, "failed (disk full)", "--sysroot"},
		{&storing, missingFile{withID, notFound}, "on a volume, or its upload", "--sysroot"},
		{&storing, missingFile{module{digest: "ab"}, notFound}, "has not finished", "try again"},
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
