// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package gcresult defines the result of a run of gc. gc writes it as the termination message of
// its container, and the kubectl plugin reads it from the status of the pod.
package gcresult

import (
	"encoding/json"
	"fmt"
	"strings"
)

// MaxSize is the maximum size of an encoded result in bytes. The kubelet keeps 4,096 bytes of a
// termination message, and 12 KiB for all containers of a pod together.
const MaxSize = 2048

// maxHolds is the maximum length of Result.Holds.
const maxHolds = 10

// CodeLength is the number of hexadecimal digits in Result.Confirm.
const CodeLength = 16

// ValidCode reports whether s has the format of Result.Confirm.
func ValidCode(s string) bool {
	return len(s) == CodeLength && strings.Trim(s, "0123456789abcdef") == ""
}

// Result is the result of a run. A field that the run does not know is omitted.
type Result struct {
	// Message is the outcome, or the main problem.
	Message string `json:"message"`
	// Proceed is true after a finished dry run of a prune, or of another operation that would
	// change something. The exit code can still be 1.
	Proceed bool `json:"proceed,omitzero"`
	// Confirm is the code for --confirm, if a dry run has something to confirm.
	Confirm string `json:"confirm,omitzero"`
	// HoldCount is the number of names with a saved hold, and Holds has the first ten of them,
	// sorted. They are known after a real prune, hold or release.
	HoldCount *int     `json:"holdCount,omitzero"`
	Holds     []string `json:"holds,omitempty"`
	// HiddenNamespaces is the number of existing namespaces with earlier data that they cannot see.
	// It is known after a real prune.
	HiddenNamespaces *int `json:"hiddenNamespaces,omitzero"`
}

// SetHolds sets HoldCount and Holds from all held names, which must be sorted.
func (r *Result) SetHolds(names []string) {
	r.HoldCount, r.Holds = new(len(names)), names[:min(len(names), maxHolds)]
}

// Encode returns the result as JSON of at most MaxSize bytes. A message that does not fit is cut,
// and then ends with an ellipsis.
func (r Result) Encode() []byte {
	const ellipsis = "…"
	kept := []rune(r.Message)
	for {
		data, _ := json.Marshal(r) // the fields cannot fail
		if len(data) <= MaxSize || len(kept) == 0 {
			return data
		}
		kept = kept[:len(kept)*9/10]
		r.Message = string(kept) + ellipsis
	}
}

// Decode parses a termination message, and ignores unknown fields. It returns an error if that is
// not a result, as after a run of release 0.13.0. The texts can contain control characters.
func Decode(terminationMessage string) (r Result, _ error) {
	if err := json.Unmarshal([]byte(terminationMessage), &r); err != nil {
		return Result{}, fmt.Errorf("read the result of gc: %w", err)
	}
	return r, nil
}
