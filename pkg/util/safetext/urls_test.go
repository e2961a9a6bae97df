// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package safetext

import "testing"

func TestRedactURLs(t *testing.T) {
	for text, want := range map[string]string{
		"https://alice:secret@host:8002/a":             "https://xxxxx@host:8002/a",
		"https://token@host":                           "https://xxxxx@host",
		"socks5://:secret@host":                        "socks5://xxxxx@host",
		`parse "http://alice:s/e@c#r"e%t@host": bad`:   `parse "http://xxxxx@host": bad`,
		"http://a:b@one and http://c:d@two":            "http://xxxxx@one and http://xxxxx@two",
		"https://host/a is denied to alice@example.io": "https://host/a is denied to alice@example.io",
		"file:///home/alice@example.io/debug":          "file:///home/alice@example.io/debug",
		"registry.example.io/cart@sha256:ab":           "registry.example.io/cart@sha256:ab",
		"docker-pullable://nginx@sha256:ab":            "docker-pullable://nginx@sha256:ab",
		"oci://a:b@host/cart@sha256:ab":                "oci://xxxxx@sha256:ab",
	} {
		if got := RedactURLs(text); got != want {
			t.Errorf("RedactURLs(%q) = %q, want %q", text, got, want)
		}
	}
}
