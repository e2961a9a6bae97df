// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/test/transcript"
)

func TestDocumentedOverview(t *testing.T) {
	s := newScene(t)
	s.fullDatabase()
	s.client("orders", "db:5432")
	s.client("pay", "10.96.0.5:5432")
	s.ready("site")
	cannotStart(runFor(s.ready("mail"), 12*time.Minute, false), `secret "smtp" not found`)
	failRequests(s.Cluster, "coredump.example.io", notInstalled)
	for _, command := range transcript.Owned(t) {
		s.Expect(0, nil, strings.Fields(command.Line)[2:]...)
		if got := s.Out.String(); strings.TrimSpace(got) != strings.TrimSpace(command.Output) {
			t.Errorf("%s: %s prints\n%s\nwant\n%s", command.Path, command.Line, got, command.Output)
		}
	}
}
