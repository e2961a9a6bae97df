// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package browser

import (
	"html"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// probe lists each word that is on top after the window has scrolled to it.
const probe = `<script>
addEventListener("load", () => {
  const seen = [], texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let text; text = texts.nextNode();) {
    if (!text.parentElement.checkVisibility()) continue;
    for (const word of text.data.matchAll(/\S+/g)) {
      const letter = new Range(), end = word.index + word[0].length;
      letter.setStart(text, end - 1);
      letter.setEnd(text, end);
      scrollBy(0, letter.getBoundingClientRect().y - innerHeight / 2);
      const r = letter.getBoundingClientRect();
      if (document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2) === text.parentElement) seen.push(word[0]);
    }
  }
  document.title = "visible: " + seen.join(" ");
});
</script>`

var (
	policy = regexp.MustCompile(`<meta http-equiv="Content-Security-Policy"[^>]*>`) // it forbids the probe
	probed = regexp.MustCompile(`<title>visible: ([^<]*)`)
)

// VisibleText is like Text, but omits what a reader sees only after a click, or after scrolling
// sideways or in a box. The size is that of the window, as in 1100,720.
func (p Page) VisibleText(t testing.TB, size string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "page.html")
	if err := os.WriteFile(file, []byte(policy.ReplaceAllString(p.HTML, "")+probe), 0o600); err != nil {
		t.Fatal(err)
	}
	page := run(t, "--dump-dom", "--window-size="+size, "file://"+file)
	found := probed.FindStringSubmatch(page)
	if found == nil {
		t.Fatalf("the page has no title with its visible words:\n%s", page)
	}
	return html.UnescapeString(found[1])
}
