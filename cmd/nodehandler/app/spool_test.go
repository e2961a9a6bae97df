// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/publish/reporting"
)

func TestSpoolFullIsReportedOnlyWithoutSpace(t *testing.T) {
	for name, c := range map[string]struct {
		flags   string
		waiting bool // a dump of 8 MiB waits for its upload
		lost    bool // corepipe had no space for a dump
		full    bool
	}{
		"empty spool":          {flags: "--spool-size=10Mi"},
		"dump leaves space":    {flags: "--spool-size=20Mi", waiting: true},
		"dump fills the spool": {flags: "--spool-size=10Mi", waiting: true, full: true},
		"file system is full":  {flags: "--min-free=1Ei", full: true},
		"dump was lost":        {flags: "--spool-size=10Mi", lost: true, full: true},
		"mode socket":          {flags: "--min-free=1Ei --capture=socket", full: true},
		"mode file":            {flags: "--min-free=1Ei --capture=file"},
		"mode none":            {flags: "--min-free=1Ei --capture=none"},
		"file with volumes":    {flags: "--min-free=1Ei --capture=file --collect-volumes-from=/pods", full: true},
		"none with volumes":    {flags: "--min-free=1Ei --capture=none --collect-volumes-from=/pods", full: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			o, err := parse(t, append([]string{"--store=file:///x", "--min-free=0%", dir}, strings.Fields(c.flags)...)...)
			must(t, err)
			if c.waiting {
				addToSpool(t, dir, corefiletest.Core(8<<20, 1))
			}
			s, err := o.openSpool()
			must(t, err)
			defer s.Close()
			if c.lost {
				must(t, s.CountLost())
			}
			events := &eventRecorder{}
			m := reporting.SpoolMonitor{
				Spool: s, Quota: o.capture.Quota, Admitter: admission.New(o.admission), Copier: podcopy.New(o.copyLimits()),
				Reporter: reporting.New(events, "n1"), NoCopies: !o.copiesDumps(),
			}
			must(t, m.Update(t.Context()))
			if got := events.has(reporting.SpoolFull); got != c.full {
				t.Errorf("Event %s: %t, want %t", reporting.SpoolFull, got, c.full)
			}
		})
	}
}

func TestSpoolFullIsReportedIfLostDumpsCannotBeCounted(t *testing.T) {
	o, err := parse(t, "--store=file:///x", fullFileSystem(t))
	must(t, err)
	s, err := o.openSpool()
	must(t, err)
	defer s.Close()
	events := &eventRecorder{}
	m := reporting.SpoolMonitor{
		Spool: s, Quota: o.capture.Quota, Admitter: admission.New(o.admission), Copier: podcopy.New(o.copyLimits()),
		Reporter: reporting.New(events, "n1"),
	}
	if err := m.Update(t.Context()); !errors.Is(err, unix.ENOSPC) || !events.has(reporting.SpoolFull) {
		t.Errorf("Update returns %v, with the Event %s: %t; want ENOSPC and that Event", err, reporting.SpoolFull, events.has(reporting.SpoolFull))
	}
}
