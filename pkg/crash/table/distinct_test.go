// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/required"
)

func TestGroupsOfAWorkloadNeverHaveEqualRows(t *testing.T) {
	list := &v1alpha1.CrashGroupList{}
	add := func(program, reason string, stack ...v1alpha1.CrashFrame) {
		g := v1alpha1.CrashGroup{Spec: v1alpha1.CrashGroupSpec{Program: program}, Status: v1alpha1.CrashGroupStatus{Reason: reason, Frames: stack},
			Name: fmt.Sprint("shop-00000", len(list.Items))}
		list.Items = append(list.Items, g)
	}
	for _, name := range []string{"load", "save"} {
		add("app", "abort", v1alpha1.CrashFrame{Function: "get"}, v1alpha1.CrashFrame{Function: name})
		add(name, "abort", v1alpha1.CrashFrame{Function: "main"})
		add("app", "abort", v1alpha1.CrashFrame{Function: "parse"})
		add("app", "builtins.KeyError", v1alpha1.CrashFrame{Function: "run", File: name + ".py", Dependency: "orm"})
		add("app", "Error: "+name+" EIO")
	}
	for width, want := range map[int][]string{
		500: {"abort|get [from load]", "abort|main [load]", "abort|parse [00002]", "builtins.KeyError|run (load.py), inside orm", "Error: load EIO|"},
		1:   {"abort|get [00000]", "abort|main [load]", "abort|parse [00002]", "KeyError|run [00003]", "Error: lo...|"},
	} {
		table, err := New(list, nil, CrashGroupColumns, time.Now())
		required.NoError(t, err)
		HideExcess(table, width)
		ShortenCauses(table, width)
		for i, row := range table.Rows[:len(want)] {
			if got := fmt.Sprint(row.Cells[groupColumn("Error")], "|", row.Cells[groupColumn("Crashed In")]); !strings.HasPrefix(got, want[i]) {
				t.Errorf("in %d columns, a row is %q, want %q", width, got, want[i])
			}
		}
		if equal := equalRows(table); len(equal) > 0 {
			t.Errorf("in %d columns, several rows are %q", width, equal[0][0].Cells)
		}
	}
}
