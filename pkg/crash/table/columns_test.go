// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestCrashesSayWhatBecameOfTheCore(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	for _, test := range []struct {
		status v1alpha1.PodCrashStatus
		want   string
	}{
		{v1alpha1.PodCrashStatus{Core: v1alpha1.CoreStatus{State: v1alpha1.CorePending, Size: 1 << 30}}, "pending|60m|1"},
		{v1alpha1.PodCrashStatus{Core: v1alpha1.CoreStatus{State: v1alpha1.CoreStored, Size: 1 << 30}}, "1.0Gi|60m|1"},
		{v1alpha1.PodCrashStatus{Core: v1alpha1.CoreStatus{State: v1alpha1.CoreMissing, Reason: "rate-limit"}}, "none: rate-limit|60m|1"},
		{v1alpha1.PodCrashStatus{
			Core:    v1alpha1.CoreStatus{State: v1alpha1.CoreMissing},
			Repeats: &v1alpha1.CrashRepeats{Count: 7, LastTime: metav1.NewTime(now.Add(-time.Minute))},
		}, "none|60s|8"},
	} {
		c := &v1alpha1.PodCrash{Status: test.status}
		c.Spec.Process.Time = metav1.NewTime(now.Add(-time.Hour))
		table, err := New(c, nil, PodCrashColumns, now)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for i, column := range table.ColumnDefinitions {
			if column.Name == "Core" || column.Name == "Age" || column.Name == "Count" {
				got = append(got, fmt.Sprint(table.Rows[0].Cells[i]))
			}
		}
		if strings.Join(got, "|") != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}

func TestTablesMarkATruncatedCore(t *testing.T) {
	d := &v1alpha1.CoreDump{Status: v1alpha1.CoreDumpStatus{Size: 1 << 20, Truncated: true, TruncatedReason: "too large"}}
	dumps, err1 := New(d, nil, CoreDumpColumns, time.Now())
	crashes, err2 := New(d.PodCrash(), nil, PodCrashColumns, time.Now())
	if err1 != nil || err2 != nil {
		t.Fatalf("New returns %v and %v, want tables", err1, err2)
	}
	for column, table := range map[string]*metav1.Table{"Size": dumps, "Core": crashes} {
		if got, want := table.Rows[0].Cells[Index(table, column)], "1.0Mi (truncated)"; got != want {
			t.Errorf("the column %s has %q, want %q", column, got, want)
		}
	}
}
