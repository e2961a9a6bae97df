// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"testing"
	"time"

	"example.io/coredump/test/required"
)

// Nodes up to 0.11.0 gave a crash the aliases of the groups that much older nodes would have found.
// Each line of the file has two groups as 0.11.0 has stored them, and what it has published for
// them. Do not change the file.
func TestStoredGroupsKeepTheirRelatives(t *testing.T) {
	type past struct {
		Related   []string
		Uncertain bool
		FirstTime time.Time
	}
	data, err := os.ReadFile("testdata/61fdffa7-related.jsonl")
	required.NoError(t, err)
	for line := range bytes.Lines(data) {
		var stored struct {
			Name   string
			Groups []*Group
			Want   map[string]past
		}
		required.NoError(t, json.Unmarshal(line, &stored))
		got := map[string]past{}
		for _, g := range Publish(stored.Groups) {
			got[g.Name] = past{g.Status.RelatedGroups, g.Status.PastUncertain, g.Status.FirstTime.UTC()}
		}
		if len(got) != 2 || !reflect.DeepEqual(got, stored.Want) {
			t.Errorf("%s: the groups have the pasts %+v, want %+v", stored.Name, got, stored.Want)
		}
	}
}
