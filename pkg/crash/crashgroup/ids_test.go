// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestIDsAreDecodedLikeOtherLists(t *testing.T) {
	for _, data := range []string{
		`null`, `[]`, `[""]`, `["a"]`, `["a","b"]`, `["a", "b"]`, `[","]`, `[",",","]`, `["a",",","b"]`, `["a\",\"b"]`, `["\u0061"]`,
		`["a",1,"b"]`, `["a",null,"b"]`, `["a",["b"],"c"]`, `"a"`, `{}`,
	} {
		var got IDs
		var want []string
		err := json.Unmarshal([]byte(data), &got)
		if wantErr := json.Unmarshal([]byte(data), &want); (err == nil) != (wantErr == nil) || !slices.Equal(got, want) {
			t.Errorf("%s is decoded as %q, %v; want %q, %v", data, got, err, want, wantErr)
		}
	}
}
