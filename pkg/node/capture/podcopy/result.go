// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcopy

import (
	"encoding/json"
	"fmt"
)

// Result is the result of a copy. The program that writes the copy stores it in the entry of the
// dump. The result is therefore reported once, even if a program is killed.
type Result struct {
	// Path is the path of the copy in the container. It is empty if the pattern is invalid.
	Path string `json:"path,omitempty"`
	// Reason is one of Reasons, or empty if the copy succeeded.
	Reason string `json:"reason,omitempty"`
	// Problem is the error as text.
	Problem string `json:"problem,omitempty"`
}

// MaxResult is the maximum size of an encoded Result in bytes.
const MaxResult = 16 << 10

// ResultOf returns the result of a copy to path. err is nil if the copy succeeded.
func ResultOf(path string, err error) Result {
	if err == nil {
		return Result{Path: path}
	}
	return Result{Path: path, Reason: reasonOf(err), Problem: err.Error()}
}

// Encode returns the result as JSON.
func (r Result) Encode() []byte {
	b, _ := json.Marshal(r) // strings cannot fail
	return b
}

// DecodeResult parses the output of Encode.
func DecodeResult(b []byte) (Result, error) {
	var r Result
	if err := json.Unmarshal(b, &r); err != nil {
		return r, fmt.Errorf("read the result of copying the dump into the container: %w", err)
	}
	return r, nil
}
