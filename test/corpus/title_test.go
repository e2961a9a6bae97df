// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/test/required"
)

// errorCell returns the column ERROR of an object, which kubectl get and the command list share.
func errorCell[T runtime.Object](t *testing.T, obj T, columns []table.Column[T]) string {
	t.Helper()
	rows, err := table.New(obj, nil, columns, time.Now())
	required.NoError(t, err)
	return rows.Rows[0].Cells[table.Index(rows, "Error")].(string)
}

func TestCrashHasOneTitleEverywhere(t *testing.T) {
	files, err := filepath.Glob("testdata/*.jsonl")
	required.NoError(t, err)
	titles := map[string]bool{}
	for _, file := range files {
		crashes, err := ReadStacks(file)
		required.NoError(t, err)
		for i, c := range crashes {
			signal := c.Spec.Process.SignalName
			want := crash.Reason(&c)
			titles[want] = true
			c.Spec.Process.Time = metav1.Now()
			var groups crashgroup.Set
			groups.Add("id", &c)
			group := crashgroup.Short(crashgroup.Publish(groups.Groups())[0], time.Now())
			info := text.Sentence(signal, c.Status.Summary)
			// Without named functions, info prints the stored text of the release.
			oldWords := filepath.Base(file) == "21d51f4.jsonl" && info == c.Status.Summary.Text
			if !oldWords && !strings.HasPrefix(info, want) {
				t.Errorf("%s:%d: info begins with %q, want %q", file, i+1, info, want)
			}
			c.Status.Summary = crash.WithoutStacks(signal, c.Status.Summary)
			dump := &v1alpha1.CoreDump{Spec: c.Spec, Status: v1alpha1.CoreDumpStatus{Summary: c.Status.Summary}}
			for name, got := range map[string]string{
				"crashes": errorCell(t, &c, table.PodCrashColumns),
				"dumps":   errorCell(t, dump, table.CoreDumpColumns),
				"groups":  errorCell(t, group, table.CrashGroupColumns),
			} {
				if got != want {
					t.Errorf("%s:%d: the table of %s has the error %q, want %q", file, i+1, name, got, want)
				}
			}
		}
	}
	if len(titles) < 15 {
		t.Errorf("got only the titles %v, want at least 15", titles)
	}
}
