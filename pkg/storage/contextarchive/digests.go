// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package contextarchive

import (
	"encoding/json"
	"fmt"
	"regexp"
)

// maxDigestsSize limits DigestsFile in bytes. The 2,000 files of a process need half of it.
const maxDigestsSize = 512 << 10

// Digest identifies an executable or a library that has no build ID.
type Digest struct {
	// Start is the address of its first segment in the process.
	Start uint64 `json:"start"`
	// Executable is false for a library.
	Executable bool `json:"executable,omitempty"`
	// SHA256 is the SHA-256 of the file in hex. It replaces the build ID in the store. It is "" if
	// the node could not read the file in time, or the file changed.
	SHA256 string `json:"sha256,omitempty"`
}

var validDigest = regexp.MustCompile(`^([0-9a-f]{64})?$`)

// EncodeDigests returns the content of DigestsFile.
func EncodeDigests(digests []Digest) []byte {
	data, _ := json.Marshal(append([]Digest{}, digests...)) // never fails, and is never null
	return data
}

// DecodeDigests parses DigestsFile.
func DecodeDigests(data []byte) (digests []Digest, err error) {
	if len(data) > maxDigestsSize {
		return nil, fmt.Errorf("parse %s: it has more than %d bytes", DigestsFile, maxDigestsSize)
	}
	if err := json.Unmarshal(data, &digests); err != nil {
		return nil, fmt.Errorf("parse %s: %w", DigestsFile, err)
	}
	for _, d := range digests {
		if !validDigest.MatchString(d.SHA256) {
			return nil, fmt.Errorf("parse %s: invalid SHA-256 %.80q", DigestsFile, d.SHA256)
		}
	}
	return digests, nil
}
