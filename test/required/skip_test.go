// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package required

import (
	"runtime"
	"testing"
)

// recorder records how a test ends.
type recorder struct {
	testing.TB
	end chan string
}

func (r recorder) Skip(...any)          { r.stop("skipped") }
func (r recorder) Skipf(string, ...any) { r.stop("skipped") }
func (r recorder) Fatal(...any)         { r.stop("failed") }

func (r recorder) stop(how string) {
	r.end <- how
	runtime.Goexit()
}

func TestQuickRunsSkipWhatCIRequires(t *testing.T) {
	for name, c := range map[string]struct {
		all, ci string
		call    func(testing.TB, string)
		want    string
	}{
		"root in a quick run":           {"", "true", Root, "skipped"},
		"missing in a quick run":        {"", "true", Missing, "skipped"},
		"missing in a full run":         {"1", "", Missing, "skipped"},
		"missing in the full run of CI": {"1", "true", Missing, "failed"},
		"slow in a full run":            {"1", "", NotQuick, "continued"},
	} {
		t.Setenv("COREDUMP_ALL_TESTS", c.all)
		t.Setenv("CI", c.ci)
		r := recorder{TB: t, end: make(chan string)}
		go func() {
			c.call(r, name)
			r.stop("continued")
		}()
		if got := <-r.end; got != c.want {
			t.Errorf("%s: the test %s, want that it %s", name, got, c.want)
		}
	}
}
