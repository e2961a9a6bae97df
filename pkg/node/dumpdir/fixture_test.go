// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/linux/corename"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/test/required"
)

var must = required.NoError

func write(t *testing.T, name string, data []byte) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, data, 0o600))
}

func core(size int) []byte { return corefiletest.Core(size, uint64(size)) }

func zipped(t *testing.T, data []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, err := z.Write(data)
	must(t, errors.Join(err, z.Close()))
	return b.Bytes()
}

func openRoot(t *testing.T) (*Root, string) {
	t.Helper()
	dir := t.TempDir()
	r, err := OpenRoot(dir)
	must(t, err)
	t.Cleanup(func() { r.Close() })
	return r, dir
}

func template(t testing.TB, text string) *corename.Template {
	t.Helper()
	parsed, err := corename.ParseTemplate(text)
	must(t, err)
	return parsed
}

// fixture is a source of a new directory.
type fixture struct {
	*Source
	dir string
	// full makes the pool reject dumps.
	full bool
	pods *fakePods
}

// fakePods describes pods that all have the same patterns for copies.
type fakePods struct {
	patterns []string
	unlisted bool
	// onNode contains the pods of the node, as NAMESPACE/POD.
	onNode []string
	// losses receives the reports to the pods.
	losses *reports
}

func (p *fakePods) HasPods(namespace string) (has, known bool) {
	has = slices.ContainsFunc(p.onNode, func(pod string) bool { return path.Dir(pod) == namespace })
	return has, has || !p.unlisted
}

func (*fakePods) ClaimsCores(string) (claims, known bool)      { return false, true }
func (*fakePods) MountedWhole(time.Time) (mounted, known bool) { return false, true }

func (*fakePods) StrayOwners(context.Context, time.Time) ([]Owner, error) { return nil, nil }

func (p *fakePods) KnownOwner(c PathIdentity, _ time.Time) (Owner, bool) {
	return fakeOwner{PathIdentity: c, losses: p.losses}, slices.Contains(p.onNode, c.Namespace+"/"+c.Pod)
}

func (*fakePods) Identify(context.Context, *v1alpha1.CoreDump) (Owner, error) {
	return fakeOwner{}, nil
}

func (p *fakePods) Annotations(_, _, _ string) ([]string, bool) { return p.patterns, !p.unlisted }

func (p *fakePods) LoopCoreRemoved(_ context.Context, _ PathIdentity, file string, _ time.Time) {
	*p.losses = append(*p.losses, "no space "+file)
}

// newFixture returns a source for files such as core.1. An incomplete file counts as finished after
// an hour.
func newFixture(t *testing.T) *fixture {
	t.Helper()
	root, dir := openRoot(t)
	rules := Rules{Template: template(t, "core.%p"), MaxSize: 1 << 40}
	pods := &fakePods{losses: &reports{}}
	opts := Options{Rules: rules, Settle: time.Hour, MaxScanInterval: time.Hour, Pods: pods, Reporter: &reports{}}
	return &fixture{Source: New(root, opts), dir: dir, pods: pods}
}

// scanOnce returns the dumps that a scan offers, by path.
func (f *fixture) scanOnce(t *testing.T) map[string]upload.Dump {
	t.Helper()
	offered := map[string]upload.Dump{}
	f.scan(t.Context(), func(string) {}, func(d *Dump) bool {
		offered[d.Path()] = d
		return !f.full
	})
	return offered
}

// expect scans once, and checks which files are offered.
func (f *fixture) expect(t *testing.T, want ...string) map[string]upload.Dump {
	t.Helper()
	offered := f.scanOnce(t)
	if got := slices.Sorted(maps.Keys(offered)); !slices.Equal(got, want) {
		t.Fatalf("offered %q, want %q", got, want)
	}
	return offered
}

// quarantined returns the notes about the files in quarantine.
func (f *fixture) quarantined(t *testing.T) (notes []string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(f.dir, ".aside/*.json"))
	must(t, err)
	for _, name := range names {
		note, err := os.ReadFile(name)
		must(t, err)
		notes = append(notes, string(note))
	}
	return notes
}
