// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"io/fs"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/fetch"
)

func TestFailedDownloadsAreExplained(t *testing.T) {
	for _, test := range []struct {
		err       error
		dir       string
		resumable bool
		code      int
		want      string
	}{
		{fetch.ErrMismatch, "cores", true, 6, "The download was deleted. Contact the administrator of the object store"},
		{fetch.ErrChanged, "cores", true, 6, "The download was deleted. Contact the administrator of the object store"},
		{fetch.ErrMismatch, "", false, 6, "because it is damaged. Contact the administrator of the object store"},
		{fetch.ErrExists, "cores", false, 1, "Move the file away from cores, or select another directory"},
		{&fs.PathError{Op: "openat", Path: "x", Err: syscall.EACCES}, ".", false, 1, "You cannot write to the directory .; select another one"},
		{fetch.ErrBusy, "cores", false, 1, "is downloading this dump to cores"},
		{fetch.ErrNoSpace, "cores", true, 7, "is kept in cores; run the same command to resume"},
		{fetch.ErrIncomplete, "cores", true, 5, "is kept in cores; run the same command to resume"},
		{fetch.ErrIncomplete, "cores", false, 5, fetch.ErrIncomplete.Error()},
		{&fetch.StatusError{Code: http.StatusServiceUnavailable}, "cores", false, 5, ""},
	} {
		err := (&Downloader{}).Explain(t.Context(), test.err, test.dir, test.resumable)
		if code := cli.ExitCode(t.Context(), err); code != test.code || !strings.HasSuffix(err.Error(), test.want) {
			t.Errorf("%v: exit code %d: %v", test.err, code, err)
		}
	}
}

// FuzzFileWord checks that all results are valid and harmless in file names.
func FuzzFileWord(f *testing.F) {
	for _, s := range []string{"", "server", "..", "-rf", "a/b", "\x00", "été", strings.Repeat("x", 300)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		word := fileWord(s, 64)
		if word == "" || len(word) > 64 || word[0] == '.' || word[0] == '-' ||
			strings.ContainsFunc(word, func(r rune) bool {
				return r > '~' || r <= ' ' || strings.ContainsRune(`/\:*?"<>|$&;'()`, r)
			}) {
			t.Errorf("%q becomes %q", s, word)
		}
	})
}
