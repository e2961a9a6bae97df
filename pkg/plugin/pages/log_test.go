// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/test/browser"
	"example.io/coredump/test/required"
)

func TestBrowserShowsTheErrorAtTheEndOfALongLog(t *testing.T) {
	required.NoRaceDetector(t)
	const failure = "FATAL: could not write: No space left on device"
	g, crashes := newCluster(bugs[0]).find(t, "shop::Cart::total")
	e := explain.OfGroup(g, crashes, now)
	prefix := now.Format(time.RFC3339) + " stderr "
	for i := range 40 {
		e.Log.Text = fmt.Appendf(e.Log.Text, "%sINFO step %d: %s\n", prefix, i, strings.Repeat("org.example.RequestMapping ", 7))
	}
	e.Log.Text = append(e.Log.Text, prefix+failure+"\n"...)
	e.Log.Words = lastwords.Find(e.Log.Text, now)
	for size, page := range map[string][]byte{"1360,900": view.Group(e, g, crashes, nil), "500,800": view.Crash(e, &crashes[0], nil, nil)} {
		visible := browser.Page{HTML: string(page)}.VisibleText(t, size)
		banner, end, _ := strings.Cut(visible, "End of the log")
		if !strings.Contains(banner, failure) || !strings.Contains(end, failure) || strings.Contains(end, "step 0:") {
			t.Errorf("a window of %s must show the error at the top and in the log, and fold the first line:\n%s", size, visible)
		}
		contains(t, string(page), "Last 41 lines", "step 0:", failure)
	}
}

func TestOnlyAnErrorIsABanner(t *testing.T) {
	for line, want := range map[string]bool{
		"[2027/01/01 04:30:46] [ info] pausing tail.0":                    false,
		"INFO retrying after an error":                                    false,
		"loading the rates of today":                                      false,
		"FATAL: no database":                                              true,
		"KeyError: 'rate'":                                                true,
		"free(): double free detected in tcache 2":                        true,
		"Terminating due to java.lang.OutOfMemoryError: Java heap space":  true,
		"terminate called after throwing an instance of 'std::bad_alloc'": true,
	} {
		var e explain.Explanation
		e.Log.Words.Lines = []string{line}
		page := string(view.Run(e, "shop", nil))
		contains(t, page, escape(line))
		if got := strings.Contains(page, `class="reason"`); got != want {
			t.Errorf("the line %q is a banner: %t, want %t", line, got, want)
		}
	}
}
