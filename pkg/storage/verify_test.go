// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestEachChecksumOfStoresDetectsAChangedByte(t *testing.T) {
	for _, checksum := range []string{ // of "123456789"
		"crc32c:4waSgw==", "crc64nvme:rosUhgp5mIg=", "sha256:FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU=",
	} {
		for content, want := range map[string]error{"123456789": nil, "123456780": ErrCorrupt} {
			r := verifyChecksum(io.NopCloser(strings.NewReader(content)), "key", int64(len(content)), checksum)
			if _, err := io.ReadAll(r); !errors.Is(err, want) {
				t.Errorf("%s of %s: %v, want %v", checksum, content, err, want)
			}
		}
	}
}
