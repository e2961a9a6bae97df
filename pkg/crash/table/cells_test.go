// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestCells(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	for _, test := range [][2]string{
		{Text(""), None}, {Text("plain text ~"), "plain text ~"},
		{Text("\x1b[2J\n\t\u00e9\u202e\x7f\xff"), `\x1b[2J\n\t\u00e9\u202e\x7f\xff`},
		{Text(strings.Repeat("x", 2*maxCell)), strings.Repeat("x", maxCell-3) + "..."},
		{cell(name(strings.Repeat("x", 1000)), now), strings.Repeat("x", 1000)},
		{cell(bytes(1024), now), "1.0Ki"}, {cell("\n", now), `\n`}, {cell(true, now), "true"},
		{cell((*metav1.Time)(nil), now), None}, {cell(&metav1.Time{Time: now.Add(-time.Hour)}, now), "60m"},
		{Age(time.Time{}, now), None}, {Age(now.Add(time.Minute), now), "0s"}, {Age(now.Add(-90*time.Minute), now), "90m"},
	} {
		if test[0] != test[1] {
			t.Errorf("got %q, want %q", test[0], test[1])
		}
	}
}
