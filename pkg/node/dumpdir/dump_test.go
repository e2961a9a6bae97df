// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/upload"
)

func TestW8_ChangedDumpIsOfferedAgain(t *testing.T) {
	f := newFixture(t)
	name := filepath.Join(f.dir, "ns/pod/c/core.1")
	write(t, name, core(1000))
	first := f.expect(t, "ns/pod/c/core.1")["ns/pod/c/core.1"]
	a, err := first.Open()
	must(t, err)
	must(t, a.File.Close())
	waitForClock(t, f.dir)
	must(t, os.WriteFile(name, core(2000), 0o600))
	if _, err := first.Open(); !errors.Is(err, upload.ErrChanged) {
		t.Fatalf("open: %v", err)
	}
	f.expect(t) // it may change again
	f.opts.Settle = 0
	b, err := f.expect(t, "ns/pod/c/core.1")["ns/pod/c/core.1"].Open()
	must(t, err)
	must(t, b.File.Close())
	if a.ID == b.ID || b.Size != 2000 {
		t.Errorf("first %q with %d bytes, then %q with %d bytes", a.ID, a.Size, b.ID, b.Size)
	}
}

func TestRemovedDumpReturnsErrGone(t *testing.T) {
	f := newFixture(t)
	name := filepath.Join(f.dir, "ns/pod/c/core.1")
	write(t, name, core(1000))
	d := f.expect(t, "ns/pod/c/core.1")["ns/pod/c/core.1"]
	must(t, os.Remove(name))
	if _, err := d.Open(); !errors.Is(err, upload.ErrGone) {
		t.Errorf("Open = %v, want ErrGone", err)
	}
}

func TestW11_RecordContainsFieldsOfNameAsClaim(t *testing.T) {
	f := newFixture(t)
	f.opts.Rules = Rules{Template: template(t, "core-%e-%t-%p-%s-%P-%u"), NodeName: "n1", Version: "v1", MaxSize: 1000}
	const quoted = `"ns/pod/c/core-a\x1bb-1700000000-7-6-4711-1000"`
	write(t, filepath.Join(f.dir, "ns/pod/c/core-a\x1bb-1700000000-7-6-4711-1000"), core(1000))
	o, err := f.expect(t, quoted)[quoted].Open()
	must(t, err)
	defer o.File.Close()
	spec := o.Record.Spec
	p := o.Record.Spec.Process
	if o.Record.Namespace != "ns" || spec.PodName != "pod" || spec.ContainerName != "c" || spec.Capture.Mode != "file" || spec.Capture.Identity != "claimed" ||
		spec.Capture.File != quoted || spec.Capture.Handler != "v1" {
		t.Errorf("spec = %+v, want ns/pod/c as a claim, mode file, handler v1 and the file %s", spec, quoted)
	}
	if p.Executable != "" || p.Comm != "a\x1bb" || p.PID != 7 || p.HostPID != 4711 || *p.UID != 1000 || p.Signal != 6 || p.SignalName != "SIGABRT" || p.Time.Unix() != 1700000000 {
		t.Errorf("process = %+v, want the fields of the name %s, SIGABRT and no executable", p, quoted)
	}
	if !strings.HasPrefix(o.ID, "20231114t221320z-") {
		t.Errorf("id %s", o.ID)
	}
}
