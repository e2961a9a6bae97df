// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcresult

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func FuzzEncode(f *testing.F) {
	f.Add("shop is held.")
	f.Add(strings.Repeat("<é\x01", 3000))
	f.Fuzz(func(t *testing.T, message string) {
		r := Result{Message: message, Proceed: true, Confirm: "3f9a1c2e71b04d55"}
		r.SetHolds(strings.Fields(strings.Repeat(strings.Repeat("n", 63)+" ", 12)))
		data := r.Encode()
		got, err := Decode(string(data))
		if err != nil || len(data) > MaxSize || got.Confirm != r.Confirm || *got.HoldCount != 12 || len(got.Holds) != 10 {
			t.Fatalf("Encode returns %s (%v), want all fields in at most %d bytes", data, err, MaxSize)
		}
		beginning, isCut := strings.CutSuffix(got.Message, "…")
		if utf8.ValidString(message) && got.Message != message && (!isCut || !strings.HasPrefix(message, beginning)) {
			t.Errorf("the message is %q, want %q or its beginning with an ellipsis", got.Message, message)
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Add(`{"message":"done","later":[1]}`)
	f.Add("")
	f.Add(`{"holdCount":"many","proceed":true}`)
	f.Fuzz(func(t *testing.T, terminationMessage string) {
		if r, err := Decode(terminationMessage); err != nil && (r.Proceed || r.Confirm != "" || r.HoldCount != nil) {
			t.Errorf("Decode returns %+v with the error %v, want an empty result", r, err)
		}
	})
}
