// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"example.io/coredump/pkg/node/capture/forward"
)

// Drift is a setting that another program has changed.
type Drift struct {
	Sysctl      Sysctl
	Found, Want string
}

func (d Drift) String() string {
	return fmt.Sprintf("%s was %q instead of %q", d.Sysctl, d.Found, d.Want)
}

// These errors are wrapped if the settings must not be changed without force.
var (
	ErrForbidden         = errors.New("this host forbids core dumps")
	ErrOtherInstallation = errors.New("another installation captures the core dumps of this host")
	// ErrSocket means that dumps of the host could not be forwarded to the previous core handler.
	ErrSocket = errors.New("dumps of host processes cannot be forwarded, because the previous core handler uses a socket")
)

// state contains everything on which a plan depends.
type state struct {
	current     Values
	saved       *Original // nil if there is none
	bootID      string
	dir, socket string // HostDir and Socket of the Settings
}

func (s *state) ownerOf(pattern string) owner { return ownerOf(pattern, s.dir, s.socket) }

// isOwn reports whether this installation has set a value, and not the host. A pattern shows that,
// also if it was set before the last boot. The original settings list the other values.
func (s *state) isOwn(o *Original, k Sysctl, value string) bool {
	return slices.Contains(o.OwnValues[k], value) || k == CorePattern && s.ownerOf(value) == thisInstallation
}

// original returns the original settings of the host, as far as they are known. changed is true if
// they differ from the saved ones.
func (s *state) original() (o Original, changed bool) {
	installed := s.ownerOf(s.current[CorePattern]) == thisInstallation
	switch {
	case s.saved == nil && installed:
		o = Original{BootID: s.bootID, Values: maps.Clone(s.current), OwnValues: map[Sysctl][]string{}, Lost: true}
		for k, value := range kernelDefaults {
			o.Values[k] = value
			o.OwnValues[k] = []string{s.current[k]}
		}
		return o, true
	case s.saved == nil, s.saved.BootID != s.bootID && !installed:
		// This is the first installation, or the host has booted and set its own values again.
		return Original{BootID: s.bootID, Values: maps.Clone(s.current)}, true
	case s.saved.BootID != s.bootID:
		// Another program has made the pattern of this installation persistent across the boot.
		// Each of the other values can be from this installation or from the host.
		return s.merged(), true
	case s.saved.Lost && !installed:
		// The saved values are a guess, and the host has set real ones since. With nodes that share
		// a kernel, another node had set the pattern, and has restored the original.
		o = s.merged()
		o.Lost = false
		return o, true
	case s.saved.Restoring && installed:
		o = s.saved.clone()
		o.Restoring = false
		return o, true
	case s.saved.Restoring:
		// The pattern is restored last, and is no longer that of this installation. So the restore
		// was complete, or another program had replaced the pattern, and some of the other values
		// are not restored yet.
		return s.merged(), true
	}
	return s.withNewlyVisible(s.saved.clone())
}

// withNewlyVisible adds settings that were not readable when the original values were saved,
// because a previous version did not mount them. It reports whether it has added any.
func (s *state) withNewlyVisible(o Original) (_ Original, changed bool) {
	for k, current := range s.current {
		if _, saved := o.Values[k]; !saved && !s.isOwn(&o, k, current) {
			o.Values[k] = current
			changed = true
		}
	}
	return o, changed
}

// merged returns the current values, but replaces those that this installation has set by the saved
// original ones.
func (s *state) merged() Original {
	o := Original{BootID: s.bootID, Values: maps.Clone(s.current), OwnValues: s.saved.OwnValues, Lost: s.saved.Lost}
	for _, k := range Sysctls {
		if saved, known := s.saved.Values[k]; known && s.isOwn(s.saved, k, s.current[k]) {
			o.Values[k] = saved
		}
	}
	return o
}

// plan describes the steps of apply or restore.
type plan struct {
	original Original
	save     bool // original must be saved before the changes
	changes  []change
	drift    []Drift
}

// planApply returns the steps that set the settings to want.
func (s *state) planApply(want Values, force bool) (p plan, err error) {
	p.original, p.save = s.original()
	if !force {
		if err := s.allowed(p.original.Values[CorePattern]); err != nil {
			return plan{}, err
		}
	}
	sameBoot := s.saved != nil && s.saved.BootID == s.bootID && !s.saved.Restoring
	o := &p.original
	if o.OwnValues == nil {
		o.OwnValues = map[Sysctl][]string{}
	}
	for _, k := range Sysctls {
		value, managed := want[k]
		current, known := s.current[k]
		switch {
		case !known:
		case !managed && s.isOwn(o, k, current):
			// A previous version, or one with other flags, has managed it.
			if original, saved := o.Values[k]; saved && current != original {
				p.changes = append(p.changes, change{k, original})
			}
		case !managed:
		default:
			if !slices.Contains(o.OwnValues[k], value) {
				o.OwnValues[k] = append(o.OwnValues[k], value)
				p.save = true
			}
			if current != value {
				p.changes = append(p.changes, change{k, value})
				if sameBoot && len(s.saved.OwnValues[k]) > 0 && !s.isOwn(s.saved, k, current) {
					p.drift = append(p.drift, Drift{k, current, value})
				}
			}
		}
	}
	return p, nil
}

// allowed returns an error if the settings can only be changed with force. original is the original
// core_pattern.
func (s *state) allowed(original string) error {
	current := s.current[CorePattern]
	switch {
	case s.ownerOf(current) == otherInstallation:
		return fmt.Errorf("%w: kernel.core_pattern is %q: uninstall that one first", ErrOtherInstallation, current)
	case s.ownerOf(current) == otherProgram && forbids(current):
		return fmt.Errorf("%w: kernel.core_pattern is %q, as required by hardening guides (DISA STIG, CIS)",
			ErrForbidden, current)
	case forbids(original):
		return fmt.Errorf("%w: kernel.core_pattern was %q before --force-core-pattern replaced it",
			ErrForbidden, original)
	}
	if _, ok := forward.Equivalent(original); !ok {
		return fmt.Errorf("%w: kernel.core_pattern is %q", ErrSocket, original)
	}
	return nil
}

// planRestore returns the steps that restore the original values, except for settings that another
// program has changed. The saved copy can be removed afterwards.
func (s *state) planRestore() (p plan) {
	p.original, _ = s.original()
	o := &p.original
	installed := s.ownerOf(s.current[CorePattern]) == thisInstallation
	if !installed && (s.saved == nil || s.saved.BootID != s.bootID) {
		return p
	}
	for _, k := range Sysctls {
		current := s.current[k]
		if original, known := o.Values[k]; known && s.isOwn(o, k, current) && current != original {
			p.changes = append(p.changes, change{k, original})
		}
	}
	if s.saved != nil && len(p.changes) > 0 && !s.saved.Restoring {
		o.Restoring = true
		p.save = true
	}
	return p
}
