// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package browser opens the pages of kubectl coredump ui in headless Chromium.
package browser

import (
	"context"
	"html"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// Page is a page in the browser. HTML is its content after its scripts have run.
type Page struct{ URL, HTML string }

// Open opens a page. The test is skipped without Chromium; see required.Missing.
func Open(t testing.TB, address string) Page {
	t.Helper()
	return Page{address, run(t, "--dump-dom", address)}
}

// markup matches scripts, styles and tags.
var markup = regexp.MustCompile(`(?s)<script.*?</script>|<style.*?</style>|<[^>]*>`)

// Text returns the words of the page in one line.
func (p Page) Text() string {
	return strings.Join(strings.Fields(html.UnescapeString(markup.ReplaceAllString(p.HTML, " "))), " ")
}

// Follow opens the first link to a page of a kind, group or crash, whose label contains a text.
func (p Page) Follow(t testing.TB, kind, label string) Page {
	t.Helper()
	base, err := url.Parse(p.URL)
	if err != nil {
		t.Fatal(err)
	}
	links := regexp.MustCompile(`<a href="(/[^/"]*/`+kind+`/[^"]*)">([^<]*)<`).FindAllStringSubmatch(p.HTML, -1)
	for _, link := range links {
		if strings.Contains(link[2], label) {
			return Open(t, base.Scheme+"://"+base.Host+html.UnescapeString(link[1]))
		}
	}
	t.Fatalf("no link to a %s with the text %q:\n%s", kind, label, p.HTML)
	return Page{}
}

// command returns a headless Chromium without a profile, which can reach only this machine.
func command(ctx context.Context, t testing.TB, args ...string) *exec.Cmd {
	t.Helper()
	required.Programs(t, "chromium")
	args = append([]string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
		"--disable-background-networking", "--disable-component-update",
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", // no page can reach another host
		"--user-data-dir=" + t.TempDir(),
	}, args...)
	if os.Geteuid() == 0 {
		args = append([]string{"--no-sandbox"}, args...) // Chromium has no sandbox for root
	}
	return exec.CommandContext(ctx, "chromium", args...)
}

func run(t testing.TB, args ...string) string {
	t.Helper()
	cmd := command(t.Context(), t, args...)
	var out, errs strings.Builder
	cmd.Stdout = &out
	cmd.Stderr = &errs
	if err := cmd.Run(); err != nil {
		t.Fatalf("chromium %s: %v\n%s", args[len(args)-1], err, errs.String())
	}
	return out.String()
}
