// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package help

import "testing"

func TestWrap(t *testing.T) {
	const text = `A paragraph that was
wrapped for another width.

Exit codes:
  0    done
  5    the server cannot be reached

key=VALUE
  What it means
  and why.`
	const want = `A paragraph that was wrapped
for another width.

Exit codes:
  0    done
  5    the server cannot be
       reached

key=VALUE
  What it means and why.`
	if got := wrap(text, 28); got != want {
		t.Errorf("got\n%s", got)
	}
	if got := wrap("a https://example.org/long b", 5); got != "a\nhttps://example.org/long\nb" {
		t.Errorf("broke a word:\n%s", got)
	}
}
