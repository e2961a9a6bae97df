// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"example.io/coredump/pkg/node/capture"
)

const (
	dir        = "/opt/coredump"
	socketPath = "/run/coredump/core.sock"
)

func pipe(version int) string {
	return fmt.Sprintf("|%s/corepipe-%012x %s", dir, version, capture.Specifiers)
}

// fakeHost simulates a host. A reboot resets its settings, but not the saved ones.
type fakeHost struct {
	boot    int
	current Values
	saved   *Original
	// own contains the values that the host would have without the installation.
	own Values
	// random is nil if no operation is killed.
	random *rand.Rand
	log    []string
}

func (h *fakeHost) state() *state {
	s := &state{current: maps.Clone(h.current), bootID: fmt.Sprint("boot-", h.boot), dir: dir, socket: socketPath}
	if h.saved != nil {
		o := h.saved.clone()
		s.saved = &o
	}
	return s
}

// run runs the steps of an operation. One in three operations is killed after a random number of
// steps.
func (h *fakeHost) run(name string, p plan, last ...func()) {
	var steps []func()
	if p.save {
		steps = append(steps, func() { h.saved = &p.original })
	}
	for _, c := range p.changes {
		steps = append(steps, func() { h.current[c.sysctl] = c.value })
	}
	steps = append(steps, last...)
	n := len(steps)
	if h.random != nil && h.random.IntN(3) == 0 {
		n = min(n, h.random.IntN(6))
	}
	h.log = append(h.log, fmt.Sprintf("%s, %d of %d steps", name, n, len(steps)))
	for _, step := range steps[:n] {
		step()
	}
}

func (h *fakeHost) apply(want Values, force bool) {
	p, err := h.state().planApply(want, force)
	if err != nil {
		h.log = append(h.log, err.Error())
		return
	}
	h.run(fmt.Sprint("apply ", want), p)
}

func (h *fakeHost) restore() {
	h.run("restore", h.state().planRestore(), func() { h.saved = nil })
}

// configure sets random values, like an administrator.
func (h *fakeHost) configure(what string) {
	h.current = Values{
		CorePattern:   []string{"core", "/var/crash/core.%p", "|/usr/lib/systemd/systemd-coredump %P"}[h.random.IntN(3)],
		CorePipeLimit: []string{"0", "4"}[h.random.IntN(2)],
		SuidDumpable:  []string{"0", "1"}[h.random.IntN(2)],
	}
	if what == "boot" && h.random.IntN(3) == 0 { // the host uses the same values as the installation
		h.current[CorePipeLimit] = "16"
		h.current[SuidDumpable] = "2"
	}
	h.own = maps.Clone(h.current)
	h.log = append(h.log, fmt.Sprint(what, " ", h.current))
}

func TestRestoreReturnsValuesOfHostAfterAnySequence(t *testing.T) {
	for seed := range uint64(5000) {
		h := &fakeHost{random: rand.New(rand.NewPCG(seed, 3))}
		h.configure("start")
		installed := false
		for range 1 + h.random.IntN(12) {
			switch h.random.IntN(6) {
			case 0, 1, 2: // install, restart, upgrade, change flags
				want := Values{CorePattern: pipe(h.random.IntN(3)),
					CorePipeLimit: []string{"16", "32"}[h.random.IntN(2)]}
				if h.random.IntN(4) == 0 {
					want[CorePattern] = "@@" + socketPath
				}
				if h.random.IntN(2) == 0 {
					want[SuidDumpable] = "2"
				}
				h.apply(want, h.random.IntN(2) == 0)
				installed = true
			case 3:
				h.boot++
				h.configure("boot")
			case 4:
				h.restore()
			case 5: // the administrator changes values while nothing is installed
				if !installed || maps.Equal(h.current, h.own) && (h.saved == nil || h.saved.Restoring) {
					h.configure("set")
				}
			}
		}
		h.random = nil
		h.restore()
		if !maps.Equal(h.current, h.own) || h.saved != nil {
			t.Fatalf("seed %d: the host has %v instead of %v, saved %v after\n%q",
				seed, h.current, h.own, h.saved, h.log)
		}
		if h.restore(); !maps.Equal(h.current, h.own) {
			t.Fatalf("seed %d: the second restore changed the values to %v", seed, h.current)
		}
	}
}

func applied(t *testing.T, before, want Values) *fakeHost {
	t.Helper()
	h := &fakeHost{current: maps.Clone(before), own: before}
	p, err := h.state().planApply(want, true)
	if err != nil || !p.save || len(p.drift) != 0 {
		t.Fatalf("planApply = %+v, %v; want to save the original, and no drift", p, err)
	}
	h.apply(want, true)
	if !maps.Equal(h.current, want) {
		t.Fatalf("%v, want %v", h.current, want)
	}
	return h
}

var (
	before = Values{CorePattern: "|/usr/share/apport/apport %p", CorePipeLimit: "0", SuidDumpable: "0"}
	want   = Values{CorePattern: pipe(1), CorePipeLimit: "16", SuidDumpable: "2"}
)

func TestDriftIsReportedAndCorrected(t *testing.T) {
	h := applied(t, before, want)
	h.current[CorePattern] = "core"
	h.current[CorePipeLimit] = "4"
	p, err := h.state().planApply(want, false)
	if err != nil || p.save {
		t.Fatalf("planApply = %+v, %v; want not to save the original again", p, err)
	}
	if !maps.Equal(p.original.Values, before) {
		t.Errorf("the values of another program became the original: %v", p.original.Values)
	}
	if !slices.Equal(p.changes, []change{{CorePipeLimit, "16"}, {CorePattern, pipe(1)}}) {
		t.Errorf("changes %v", p.changes)
	}
	if !slices.Equal(p.drift, []Drift{{CorePipeLimit, "4", "16"}, {CorePattern, "core", pipe(1)}}) {
		t.Errorf("drift %v", p.drift)
	}
}

func TestUpgradeIsNotDriftAndKeepsOriginal(t *testing.T) {
	h := applied(t, before, want)
	p, err := h.state().planApply(Values{CorePattern: pipe(2), CorePipeLimit: "32"}, false)
	if err != nil || !p.save || len(p.drift) != 0 || !maps.Equal(p.original.Values, before) {
		t.Fatalf("planApply = %+v, %v; want to save the original %v, and no drift", p, err, before)
	}
	// The new version does not manage suid_dumpable.
	if !slices.Equal(p.changes, []change{{CorePipeLimit, "32"}, {SuidDumpable, "0"}, {CorePattern, pipe(2)}}) {
		t.Errorf("changes %v", p.changes)
	}
}

// A new version of the manifest mounts a setting that the previous version did not mount.
func TestNewlyVisibleSettingIsRestored(t *testing.T) {
	narrow := func(v Values) Values {
		v = maps.Clone(v)
		delete(v, SuidDumpable)
		return v
	}
	h := applied(t, narrow(before), narrow(want))
	h.current[SuidDumpable] = before[SuidDumpable]
	h.apply(want, false)
	if h.current[SuidDumpable] != "2" {
		t.Fatalf("%v, want %v", h.current, want)
	}
	h.apply(narrow(want), false)
	if h.current[SuidDumpable] != before[SuidDumpable] {
		t.Errorf("fs.suid_dumpable is %q after its flag was removed, want %q",
			h.current[SuidDumpable], before[SuidDumpable])
	}
	h.apply(want, false)
	h.restore()
	if !maps.Equal(h.current, before) {
		t.Errorf("%v after restoring, want %v", h.current, before)
	}
}

func TestRestoreKeepsValuesOfOtherPrograms(t *testing.T) {
	h := applied(t, before, want)
	h.current[CorePattern] = "/new/core"
	h.current[SuidDumpable] = "1"
	h.restore()
	if expected := (Values{CorePattern: "/new/core", CorePipeLimit: "0", SuidDumpable: "1"}); !maps.Equal(h.current, expected) {
		t.Errorf("%v, want %v", h.current, expected)
	}
}

func TestRestoreUsesDefaultsOfKernelIfOriginalIsLost(t *testing.T) {
	h := applied(t, before, want)
	h.saved = nil
	if o, _ := h.state().original(); !o.Lost {
		t.Error("Lost is false")
	}
	h.restore()
	if h.current[CorePattern] != "core" || h.current[CorePipeLimit] != "0" {
		t.Errorf("settings = %v, want the pattern core and a pipe limit of 0", h.current)
	}
}

// Nodes that are containers share the kernel, and each has its own saved settings.
func TestGuessDoesNotReplaceTheOriginalThatAnotherNodeHasRestored(t *testing.T) {
	first := applied(t, before, want)
	second := &fakeHost{current: first.current}
	second.apply(want, false)
	first.restore()
	second.apply(want, false)
	second.restore()
	if !maps.Equal(second.current, before) {
		t.Errorf("settings = %v, want %v", second.current, before)
	}
}

func TestOurPatternIsNotAnOriginalAfterReboot(t *testing.T) {
	h := applied(t, before, want)
	h.boot++
	h.current[CorePipeLimit] = "4"
	p, err := h.state().planApply(want, false)
	if err != nil || !p.save {
		t.Fatalf("planApply = %+v, %v; want to save the original", p, err)
	}
	if v := p.original.Values; v[CorePattern] != before[CorePattern] || v[CorePipeLimit] != "4" {
		t.Errorf("original = %v, want the pattern %q and a pipe limit of 4", v, before[CorePattern])
	}
}

func TestHostThatForbidsDumpsNeedsForce(t *testing.T) {
	for _, pattern := range []string{"|/bin/false", "|/usr/bin/false", "|/bin/true ", "|/bin/false %p", "", "|", "| ", "|/usr/bin/busybox false", "/dev/null", "|/sbin/nologin"} {
		h := &fakeHost{current: Values{CorePattern: pattern, CorePipeLimit: "0", SuidDumpable: "0"}}
		if _, err := h.state().planApply(want, false); !errors.Is(err, ErrForbidden) {
			t.Errorf("planApply over %q = %v, want ErrForbidden", pattern, err)
		}
		h = applied(t, h.current, want)
		if _, err := h.state().planApply(want, false); !errors.Is(err, ErrForbidden) {
			t.Errorf("%q, after it was replaced with force: %v", pattern, err)
		}
		h = applied(t, before, want)
		h.current[CorePattern] = pattern
		if _, err := h.state().planApply(want, false); !errors.Is(err, ErrForbidden) {
			t.Errorf("%q, set after the installation: %v", pattern, err)
		}
	}
	for _, pattern := range []string{"core", "|/usr/lib/systemd/systemd-coredump %P", "/false", "|/opt/falsetto", "core.true"} {
		if forbids(pattern) {
			t.Errorf("%q does not forbid dumps", pattern)
		}
	}
}

func TestOtherInstallationIsNotReplaced(t *testing.T) {
	h := &fakeHost{current: Values{CorePattern: "|/var/lib/other/corepipe-0123456789ab %P"}}
	if _, err := h.state().planApply(want, false); !errors.Is(err, ErrOtherInstallation) {
		t.Errorf("planApply = %v, want ErrOtherInstallation", err)
	}
}
