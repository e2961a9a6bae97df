// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
)

func TestLastWordsAreOnlyForUsersWhoMayDownload(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	d.Status.Summary = &v1alpha1.CrashSummary{Text: "abort in flush"}
	log := d.Spec.Process.Time.UTC().Format(time.RFC3339) + " stderr PANIC: could not open \a file\n"
	c.AddContext(d, contextarchive.File{Name: contextarchive.LogFile, Data: []byte(log)})
	c.Expect(0, []string{d.Name + "\nabort in flush\nlog: PANIC: could not open \\a file\n"}, "info", "--all", "checkout")
	c.Expect(0, nil, "info", "checkout", "-o", "json")
	if strings.Contains(c.Out.String(), "PANIC") {
		t.Errorf("the record contains the log:\n%s", &c.Out)
	}
	c.Denied["dump"] = true
	c.Expect(0, []string{"abort in flush", "requires the role coredump-downloader"}, "info", "checkout")
	if strings.Contains(c.Out.String(), "PANIC") || c.Err.Len() > 0 {
		t.Errorf("a viewer must see neither the log nor a warning:\n%s%s", &c.Out, &c.Err)
	}
}
