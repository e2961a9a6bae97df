// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package safetext

import "regexp"

// urlCredentials matches a URL up to its last @, because a password that is not escaped can contain
// any character. It does not match a URL without a host, such as file:///home/a@b.
var urlCredentials = regexp.MustCompile(`://[^\s/]\S*@`)

// RedactURLs replaces the user and the password of each URL in a text with xxxxx. Unlike
// url.URL.Redacted, it also hides the user, which can be a token, and accepts invalid URLs.
func RedactURLs(text string) string { return urlCredentials.ReplaceAllLiteralString(text, "://xxxxx@") }
