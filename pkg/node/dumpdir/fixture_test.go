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
	"example.io/coredump/pkg/node/pod/identity"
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
}

func (p *fakePods) HasPods(namespace string) (has, known bool) {
	has = slices.ContainsFunc(p.onNode, func(pod string) bool { return path.Dir(pod) == namespace })
	return has, has || !p.unlisted
}

func (p *fakePods) KnownContainer(namespace, pod, container string, _ time.Time) (identity.Container, bool) {
	return identity.Container{Namespace: namespace, Pod: pod, Container: container}, slices.Contains(p.onNode, namespace+"/"+pod)
}

func (*fakePods) Identify(context.Context, *v1alpha1.CoreDump) (identity.Container, error) {
	return identity.Container{}, nil
}

func (p *fakePods) Annotations(_, _, _ string) ([]string, bool) { return p.patterns, !p.unlisted }

// newFixture returns a source for files such as core.1. An incomplete file counts as finished after
// an hour.
func newFixture(t *testing.T) *fixture {
	t.Helper()
	root, dir := openRoot(t)
	rules := Rules{Template: template(t, "core.%p"), MaxSize: 1 << 40}
	pods := &fakePods{}
	return &fixture{Source: New(root, Options{Rules: rules, Settle: time.Hour, MaxScanInterval: time.Hour, Pods: pods}), dir: dir, pods: pods}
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
