// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package contextarchive

import (
	"slices"
	"strings"
	"testing"
)

var storedDigests = `[{"start":4096,"executable":true,"sha256":"` + strings.Repeat("ab", 32) + `"},{"start":8192}]`

func TestStoredDigestsAreReadable(t *testing.T) {
	want := []Digest{{Start: 4096, Executable: true, SHA256: strings.Repeat("ab", 32)}, {Start: 8192}}
	if got, err := DecodeDigests([]byte(storedDigests)); err != nil || !slices.Equal(got, want) {
		t.Errorf("DecodeDigests = %+v, %v; want %+v", got, err, want)
	}
}

func FuzzDecodeDigests(f *testing.F) {
	f.Add([]byte(storedDigests))
	f.Add([]byte(`[{"sha256":"../a"}]`))
	f.Fuzz(func(t *testing.T, data []byte) {
		digests, _ := DecodeDigests(data)
		for _, d := range digests {
			if strings.Trim(d.SHA256, "0123456789abcdef") != "" {
				t.Errorf("DecodeDigests accepts %q, want only hex digits", d.SHA256)
			}
		}
	})
}
