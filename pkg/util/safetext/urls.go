// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package safetext

import (
	"regexp"
	"strings"
)

// urlCredentials matches a URL up to its last @, because a password that is not escaped can contain
// any character. It does not match a URL without a host, such as file:///home/a@b.
var urlCredentials = regexp.MustCompile(`://[^\s/]\S*@(sha256:)?`)

// RedactURLs replaces the user and the password of each URL in a text with xxxxx. Unlike
// url.URL.Redacted, it also hides the user, which can be a token, and accepts invalid URLs. The ID
// of an image, such as docker-pullable://nginx@sha256:0123, stays.
func RedactURLs(text string) string {
	return urlCredentials.ReplaceAllStringFunc(text, func(match string) string {
		if _, rest, _ := strings.Cut(match, "@"); rest == "sha256:" {
			return match
		}
		return "://xxxxx" + match[strings.LastIndex(match, "@"):]
	})
}
