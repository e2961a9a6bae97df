// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/health"
	"example.io/coredump/pkg/node/publish/reporting"
	"example.io/coredump/pkg/node/setup"
	"example.io/coredump/pkg/node/spool"
)

// eventRecorder records the reasons of Events.
type eventRecorder struct {
	mu   sync.Mutex
	list []string
	// notes contains the texts of all Events.
	notes string
}

func (r *eventRecorder) Eventf(_, _ runtime.Object, _, reason, _, note string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = append(r.list, reason)
	r.notes += fmt.Sprintf(note, args...) + "\n"
}

func (r *eventRecorder) has(reason reporting.EventReason) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.list, string(reason))
}

// machine simulates a host in a directory, with a setup.Capturer that the flags configure.
type machine struct {
	options    *options
	spool      *spool.Spool
	components health.Components
	dir        string
	events     *eventRecorder
	cancel     context.CancelFunc
	done       chan error
}

// newMachine returns a machine with the given core_pattern.
func newMachine(t *testing.T, pattern string) *machine {
	t.Helper()
	dir, err := os.MkdirTemp("", "m") // a short path, because core_pattern is limited to 127 bytes
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	must(t, os.MkdirAll(filepath.Join(dir, "sys/kernel/random"), 0o755))
	must(t, os.MkdirAll(filepath.Join(dir, "sys/fs"), 0o755))
	must(t, os.Mkdir(filepath.Join(dir, "dumps"), 0o755))
	m := &machine{dir: dir, events: &eventRecorder{}}
	m.set(t, "core_pattern", pattern)
	m.set(t, "core_pipe_limit", "0")
	m.set(t, "random/boot_id", "0b3c1f2e-0000-4000-8000-000000000001")
	must(t, os.WriteFile(filepath.Join(dir, "corepipe"), []byte("the program"), 0o755))
	o, _ := newOptions()
	o.store = "file:///"
	o.kernel.HostDir = filepath.Join(dir, "host")
	o.kernel.ProcSys = filepath.Join(dir, "sys")
	o.kernel.Corepipe = filepath.Join(dir, "corepipe")
	o.kernel.Socket = filepath.Join(dir, "run/core.sock")
	must(t, o.validate([]string{filepath.Join(dir, "dumps")}))
	o.kernel.Interval = 5 * time.Millisecond
	s, err := o.openSpool()
	must(t, err)
	t.Cleanup(func() { s.Close() })
	m.options = o
	m.spool = s
	return m
}

func (m *machine) set(t *testing.T, setting, value string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(m.dir, "sys/kernel", setting), []byte(value+"\n"), 0o644))
}

func (m *machine) get(t *testing.T, setting string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(m.dir, "sys/kernel", setting))
	must(t, err)
	line, _, _ := strings.Cut(string(data), "\n") // the rest is from an earlier value, because this is a regular file
	return line
}

func (m *machine) start(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	m.cancel = cancel
	m.done = make(chan error, 1)
	c := &setup.Capturer{
		Options: &m.options.kernel, Config: m.options.capture, Spool: m.spool, Reporter: reporting.New(m.events, "n1"), Components: &m.components,
	}
	go func() { c.Run(ctx); m.done <- nil }()
	t.Cleanup(cancel)
}

func (m *machine) stop(t *testing.T) {
	t.Helper()
	m.cancel()
	must(t, <-m.done)
}

// configured reports whether the kernel settings for corepipe are active.
func (m *machine) configured(t *testing.T) bool {
	return strings.HasPrefix(m.get(t, "core_pattern"), "|"+filepath.Join(m.dir, "host/corepipe-")) && m.get(t, "core_pipe_limit") == "64"
}

func (m *machine) eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(testTimeout); !ok(); time.Sleep(time.Millisecond) {
		select {
		case err := <-m.done:
			t.Fatalf("the capturer ended while waiting until %s: %v", what, err)
		default:
		}
		if time.Now().After(end) {
			t.Fatalf("timeout while waiting until %s", what)
		}
	}
}

func TestKernelSettingsAreMaintainedAndKept(t *testing.T) {
	m := newMachine(t, "@@/run/systemd/coredumpd/kernel")
	m.start(t)
	m.eventually(t, "the settings are applied", func() bool { return m.configured(t) })
	name := filepath.Join(m.dir, "host", capture.ConfigFile)
	data, err := os.ReadFile(name)
	must(t, err)
	config, err := capture.DecodeConfig(data)
	must(t, err)
	if want := "|/usr/lib/systemd/systemd-coredump %P %u %g %s %t %c %h %d %F"; config.Forward != want {
		t.Errorf("the previous core handler is %q, want %q", config.Forward, want)
	}
	must(t, os.Remove(name))
	m.eventually(t, "the configuration of corepipe is restored", func() bool {
		again, _ := os.ReadFile(name)
		return bytes.Equal(again, data)
	})
	// The restored file shows that the settings were applied once. Only later changes are reported.
	m.set(t, "core_pattern", "core")
	m.set(t, "core_pipe_limit", "4")
	m.eventually(t, "the settings are restored and an Event is created", func() bool { return m.configured(t) && m.events.has(reporting.HostSettingsChanged) })
	m.stop(t)
	if !m.configured(t) {
		t.Error("the settings were not kept for the next node handler")
	}
}

// A reboot, an administrator or an update may have changed the settings while the node handler was
// not running.
func TestChangesBeforeStartAreNotReported(t *testing.T) {
	m := newMachine(t, "core")
	m.start(t)
	m.eventually(t, "the settings are applied", func() bool { return m.configured(t) })
	m.stop(t)
	m.set(t, "core_pattern", "other")
	must(t, os.WriteFile(m.options.kernel.Corepipe, []byte("another program"), 0o755))
	m.start(t)
	m.eventually(t, "only the second version of corepipe is installed", func() bool {
		programs, err := filepath.Glob(filepath.Join(m.dir, "host/corepipe-*"))
		must(t, err)
		return m.configured(t) && len(programs) == 1
	})
	m.stop(t)
	if m.events.has(reporting.HostSettingsChanged) {
		t.Error("created an Event")
	}
}

func TestRestoreOnExitRestoresOriginalSettings(t *testing.T) {
	m := newMachine(t, "/cores/%e")
	m.options.kernel.RestoreOnExit = true
	m.start(t)
	m.eventually(t, "the settings are applied", func() bool { return m.configured(t) })
	m.stop(t)
	if p, n := m.get(t, "core_pattern"), m.get(t, "core_pipe_limit"); p != "/cores/%e" || n != "0" {
		t.Errorf("core_pattern = %q, core_pipe_limit = %q; want the original /cores/%%e and 0", p, n)
	}
}

func TestForbiddenPatternIsReplacedOnlyWithForce(t *testing.T) {
	for pattern, steps := range map[string][]bool{"|/bin/false": {false, true, false}, "@@/run/other/core.sock": {false, true}} {
		t.Run(pattern, func(t *testing.T) {
			m := newMachine(t, pattern)
			for _, force := range steps {
				m.options.kernel.Force = force
				m.start(t)
				m.eventually(t, "the pattern is replaced only with --force-core-pattern", func() bool {
					if force {
						return m.configured(t)
					}
					return m.get(t, "core_pattern") == pattern && m.events.has(reporting.HostSettingsRefused)
				})
				m.stop(t)
			}
			m.start(t)
			m.set(t, "core_pattern", "core")
			m.eventually(t, "the settings are applied after the host allows dumps", func() bool { return m.configured(t) })
			m.stop(t)
		})
	}
}

func TestFailureToApplySettingsIsReportedAndRetried(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "core")
	program := m.options.kernel.Corepipe
	m.options.kernel.Corepipe += "-new"
	m.options.kernel.SuidDumpable = "2"
	reported := func(problem string) func() bool {
		return func() bool {
			err := m.components.Err()
			return err != nil && strings.Contains(err.Error(), "kernel-settings") && strings.Contains(err.Error(), problem)
		}
	}
	m.start(t)
	m.eventually(t, "the missing program is reported", reported(m.options.kernel.Corepipe))
	must(t, os.Rename(program, m.options.kernel.Corepipe))
	m.eventually(t, "the missing setting is reported", reported("--suid-dumpable=2"))
	if p := m.get(t, "core_pattern"); p != "core" {
		t.Errorf("core_pattern is %q after a failure", p)
	}
	m.set(t, "../fs/suid_dumpable", "0")
	m.eventually(t, "the settings are applied", func() bool { return m.configured(t) && m.components.Err() == nil })
	m.stop(t)
}

func TestRemovedSocketIsCreatedAgain(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "core")
	m.start(t)
	defer m.stop(t)
	listens := func() bool {
		c, err := net.Dial("unixpacket", m.spool.SocketPath())
		if err == nil {
			c.Close()
		}
		return err == nil
	}
	m.eventually(t, "the socket accepts connections", listens)
	must(t, os.Remove(m.spool.SocketPath()))
	m.eventually(t, "the socket accepts connections again", listens)
}
