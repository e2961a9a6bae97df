// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/component-base/metrics/testutil"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/publish/reporting"
	"example.io/coredump/pkg/node/setup"
	"example.io/coredump/test/kerneltest"
)

// confinedCorepipe replaces corepipe on a node with a security policy. It can write only if the
// file "allowed" exists next to it.
const confinedCorepipe = `#!/bin/sh
[ "$1" = --crash ] && kill -ABRT $$
[ ! -e DIR/allowed ] || printf passed >DIR/host/` + capture.TestFile + `
`

func TestCorePatternIsRestoredIfCorepipeCannotWrite(t *testing.T) {
	kerneltest.Configure(t, "core.%p", "0")
	m := newMachine(t, "")
	m.options.kernel.ProcSys = "/proc/sys"
	must(t, os.WriteFile(m.options.kernel.Corepipe, []byte(strings.ReplaceAll(confinedCorepipe, "DIR", m.dir)), 0o755))
	setup.Capturing.Set(1)
	isCapturing := func() bool {
		value, err := testutil.GetGaugeMetricValue(setup.Capturing)
		must(t, err)
		return value == 1
	}
	m.start(t)
	m.eventually(t, "an Event is created", func() bool { return m.events.has(reporting.HostSettingsRefused) })
	m.eventually(t, "core_pattern is restored", func() bool { return kerneltest.Get(t, "kernel/core_pattern") == "core.%p" })
	if isCapturing() {
		t.Error("the metric capturing is 1")
	}
	must(t, os.WriteFile(filepath.Join(m.dir, "allowed"), nil, 0o600))
	m.eventually(t, "dumps are captured after the policy was changed", isCapturing)
	if got := kerneltest.Get(t, "kernel/core_pattern"); !strings.HasPrefix(got, "|"+m.dir) {
		t.Errorf("core_pattern is %q", got)
	}
	m.stop(t)
	if m.events.has(reporting.HostSettingsChanged) {
		t.Error("the node handler reported its own change")
	}
}

// The node handler sees no change if the host's dump directory is renamed.
func TestCorepipeIsTestedAgainAfterItsError(t *testing.T) {
	kerneltest.Configure(t, "core.%p", "0")
	m := newMachine(t, "")
	m.options.kernel.ProcSys = "/proc/sys"
	must(t, os.WriteFile(m.options.kernel.Corepipe, []byte(strings.ReplaceAll(confinedCorepipe, "DIR", m.dir)), 0o755))
	must(t, os.WriteFile(filepath.Join(m.dir, "allowed"), nil, 0o600))
	setup.Capturing.Set(0)
	m.start(t)
	m.eventually(t, "corepipe has passed its test", func() bool {
		value, err := testutil.GetGaugeMetricValue(setup.Capturing)
		return err == nil && value == 1
	})
	must(t, os.Remove(filepath.Join(m.dir, "allowed")))
	must(t, os.WriteFile(filepath.Join(m.dir, "host", capture.LogTimeFile), nil, 0o600))
	m.eventually(t, "an Event is created", func() bool { return m.events.has(reporting.HostSettingsRefused) })
	m.stop(t)
}

// The kernel cannot start the corepipe of a node that is a container, because that file exists only
// in the node. Here, the test crash removes it.
const nestedCorepipe = `#!/bin/sh
rm DIR/host/corepipe-*
kill -ABRT $$
`

func TestNestedNodeLeavesTheSettingsAsItFoundThem(t *testing.T) {
	for name, found := range map[string]func(*machine) string{
		"core handler of the machine": func(*machine) string { return "|/bin/sh -c :" },
		"corepipe of another node": func(m *machine) string {
			pattern, err := (&setup.Settings{Dir: m.options.kernel.HostDir, HostDir: m.options.kernel.HostDir}).Install(m.options.kernel.Corepipe, nil)
			must(t, err)
			return pattern
		},
	} {
		t.Run(name, func(t *testing.T) {
			kerneltest.Configure(t, "", "64")
			m := newMachine(t, "")
			m.options.kernel.ProcSys = "/proc/sys"
			must(t, os.WriteFile(m.options.kernel.Corepipe, []byte(strings.ReplaceAll(nestedCorepipe, "DIR", m.dir)), 0o755))
			want := found(m)
			kerneltest.Set(t, "kernel/core_pattern", want)
			m.start(t)
			m.eventually(t, "an Event is created", func() bool { return m.events.has(reporting.HostSettingsRefused) })
			m.stop(t)
			if got := kerneltest.Get(t, "kernel/core_pattern"); got != want {
				t.Errorf("core_pattern is %q, want %q as before", got, want)
			}
			if notes := m.events.notes; !strings.Contains(notes, "If this node is a container") || strings.Contains(notes, "SELinux") {
				t.Errorf("the Events say %q, want the nested node as the reason, and not SELinux", notes)
			}
		})
	}
}

// A nested node can be deleted at any time, and would then take the original settings with it.
func TestHostKeepsItsCoreHandlerBetweenFailedTests(t *testing.T) {
	kerneltest.Configure(t, "|/bin/sh -c :", "0")
	m := newMachine(t, "")
	m.options.kernel.ProcSys = "/proc/sys"
	m.options.kernel.Interval = time.Hour
	script := strings.Replace(nestedCorepipe, "kill", ": >DIR/tested; kill", 1)
	must(t, os.WriteFile(m.options.kernel.Corepipe, []byte(strings.ReplaceAll(script, "DIR", m.dir)), 0o755))
	m.start(t)
	m.eventually(t, "the host has its core handler after the first test", func() bool {
		_, err := os.Stat(filepath.Join(m.dir, "tested"))
		return err == nil && kerneltest.Get(t, "kernel/core_pattern") == "|/bin/sh -c :"
	})
	m.stop(t)
	if m.events.has(reporting.HostSettingsRefused) {
		t.Error("one failed test has caused an Event, want none before the sixth")
	}
}
