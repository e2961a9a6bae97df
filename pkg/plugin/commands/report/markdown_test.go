// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package report

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
)

func TestTicketHasTheTextOfTenantsOnlyAsCode(t *testing.T) {
	const evil = "` @all\n```\n@all \x1b[2J"
	c := clustertest.New(t, Command)
	c.TerminalWidth = 80
	crash := c.Crash("web", time.Minute, clustertest.Limited)
	crash.Spec.Image = evil
	crash.Status.Summary.Frames[0].Function = evil
	c.Group("checkout-1", evil, 7, time.Minute)
	asCode := regexp.MustCompile("(?m)^    .*|`[^`\n]*`")
	for name, want := range map[string]string{"web": "- Pod: `web`\n", "group/checkout-1": "- Crashes: `7`\n"} {
		c.Expect(0, []string{"# `", want, "## Stack\n\n    #0", "http.c:212", "kubectl coredump info " + name}, "report", name, "-o", "markdown")
		if strings.Contains(asCode.ReplaceAllString(c.Out.String(), ""), "@all") {
			t.Errorf("the ticket of %s has a mention outside of code:\n%s", name, &c.Out)
		}
	}
}

func TestTicketHasTheLogOnlyOnRequest(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("web", time.Minute, []byte("core"))
	line := d.Spec.Process.Time.Format(time.RFC3339Nano) + " stderr FATAL wrong password hunter2\n"
	c.AddContext(d, contextarchive.File{Name: contextarchive.LogFile, Data: []byte(line)})
	c.Expect(0, []string{"## Log\n", "hunter2"}, "report", "web", "-o", "markdown", "--with-log")
	c.Expect(0, nil, "report", "web", "-o", "markdown")
	if strings.Contains(c.Out.String(), "hunter2") {
		t.Errorf("the ticket contains the log without --with-log:\n%s", &c.Out)
	}
}
