// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package released_test

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gc "example.io/coredump/cmd/gc/app"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

// asGC is a variable that makes the test binary run the program gc.
const asGC = "COREDUMP_TEST_BE_GC"

func TestMain(m *testing.M) {
	if os.Getenv(asGC) != "" {
		os.Exit(gc.New().Run(context.Background(), os.Args[1:]))
	}
	os.Exit(m.Run())
}

// A namespace has a dump of 1 MiB for each of these ages, in one container.
const (
	allAges = "3h 48h 240h 960h 9600h"
	// withinMonth are the ages that --max-age=30d keeps.
	withinMonth = "3h 48h 240h"
)

// The results are those of the programs of the releases that accept the file. Release 21d51f4
// rejects many of them.
func TestPolicyFilesOfReleasesKeepTheirMeaning(t *testing.T) {
	for _, c := range []struct{ file, namespace, kept, warning string }{
		{file: "namespaces: {}", kept: withinMonth},
		{file: "namespaces:", kept: withinMonth},
		{file: "", kept: withinMonth},
		{file: "{}", kept: withinMonth},
		{file: "---\nnull\n", kept: withinMonth},
		{file: "# namespaces: {shop: {maxAge: 90d}}", kept: withinMonth},
		{file: "namespaces: {shop: {maxAge: 90d}}", kept: "3h 48h 240h 960h"},
		{file: "namespaces: {shop: {maxAge: 0}}", kept: allAges},
		{file: "namespaces: {shop: {maxAge: 0.0}}", kept: allAges},
		{file: "namespaces: {shop: {maxAge: 1h, keepLast: 1.0}}", kept: "3h"},
		{file: "namespaces: {shop: {maxAge: 2h}}"}, // as in release 28eaaf1; 3dd5ff1 and 21d51f4 kept dumps for a day
		{file: "namespaces: {shop: {keepLast: 4.0}}", kept: "3h 48h 240h 960h"},
		{file: "namespaces: {shop: {keepLast: 1e+06}}", kept: allAges},
		{file: "namespaces: {shop: {maxPerContainer: 0x2}}", kept: "3h 48h"},
		{file: "namespaces: {shop: {maxPerContainer: 02}}", kept: "3h 48h", warning: "read as a decimal number"},
		{file: "namespaces: {shop: {maxBytes: 2_500_000}}", kept: "3h 48h"},
		{file: "namespaces: {shop: {maxBytes: 2.5e6}}", kept: "3h 48h"},
		{file: `namespaces: {"1000": {maxAge: 0}}`, namespace: "1000", kept: allAges},
		{file: "namespaces: {1000: {maxAge: 0}}", namespace: "1000", kept: allAges, warning: `namespace \"1000\"`},
		{file: "namespaces: {true: {maxAge: 0}}", namespace: "true", kept: allAges, warning: `namespace \"true\"`},
	} {
		t.Run(c.file, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "policy.yaml")
			required.NoError(t, os.WriteFile(file, []byte(c.file), 0o600))
			namespace := cmp.Or(c.namespace, "shop")
			s := newStore(t, namespace, "other")
			s.gc(0, c.warning, "--max-age=30d", "--config="+file)
			s.keeps(namespace, c.kept)
			s.keeps("other", withinMonth)
		})
	}
}

func TestFlagsOfGCKeepTheirMeaning(t *testing.T) {
	for _, c := range []struct{ flags, kept, warning string }{
		{flags: "--max-age=30d --config=", kept: withinMonth, warning: "--config is empty"},
		{flags: "--max-age=0", kept: allAges},
		{flags: "--max-age=1h30m"},
		{flags: "--max-age=1d12h", kept: "3h"},
		{flags: "--max-age=2w", kept: withinMonth},
		{flags: "--max-age=1y", kept: "3h 48h 240h 960h"},
		{flags: "--max-age=1y5h30m", kept: "3h 48h 240h 960h"},
		{flags: "--max-bytes=0", kept: allAges},
		{flags: "--max-bytes=64Gi", kept: allAges},
		{flags: "--max-bytes=2.5M", kept: "3h 48h"},
		{flags: "--max-bytes=25e5", kept: "3h 48h"},
		{flags: "--max-bytes-per-namespace=1536Ki", kept: "3h"},
	} {
		t.Run(c.flags, func(t *testing.T) {
			t.Parallel()
			s := newStore(t, "shop")
			s.gc(0, c.warning, strings.Fields(c.flags)...)
			s.keeps("shop", c.kept)
		})
	}
}

// docs/reference/retention.md lists these exceptions.
func TestGCRejectsLimitsWithLikelyWrongUnit(t *testing.T) {
	for _, flag := range []string{"--max-bytes=100Ki", "--max-bytes-per-namespace=500m", "--max-age=1y6m"} {
		s := newStore(t, "shop")
		s.gc(2, "", flag)
		s.keeps("shop", allAges)
	}
}

// Releases up to 0.11.0 ignored a part of these files, and removed the dumps that it kept.
func TestGCRejectsPolicyFilesThatDropALimit(t *testing.T) {
	for _, content := range []string{
		"namespaces: {other: {maxAge: 90d}}\n---\nnamespaces: {shop: {maxAge: 0}}",
		"namespaces: {shop: {maxAge: null}}",
		"namespaces: {shop: {keepLast: , maxBytes: ~, maxPerContainer: 2}}",
	} {
		file := filepath.Join(t.TempDir(), "policy.yaml")
		required.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		s := newStore(t, "shop")
		s.gc(2, "", "--max-age=30d", "--config="+file)
		s.keeps("shop", allAges)
	}
}

// store is a store in a directory.
type store struct {
	t   *testing.T
	dir string
}

// newStore returns a store in which the namespaces have dumps of allAges. The record of a dump
// contains its age.
func newStore(t *testing.T, namespaces ...string) *store {
	s := &store{t, t.TempDir()}
	for _, namespace := range namespaces {
		for text := range strings.FieldsSeq(allAges) {
			age, err := time.ParseDuration(text)
			required.NoError(t, err)
			at := time.Now().Add(-age)
			k := storage.Key{Namespace: namespace, Pod: "web-0", Container: "app", ID: storage.NewID(at)}
			core := filepath.Join(s.dir, k.Body(storage.CodecZstd))
			record := filepath.Join(s.dir, k.Record())
			required.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(core), 0o700),
				os.WriteFile(core, nil, 0o600), os.Truncate(core, 1<<20), os.Chtimes(core, at, at),
				os.WriteFile(record, []byte(text), 0o600), os.Chtimes(record, at, at)))
		}
	}
	return s
}

// gc runs the program, and checks its exit code and its warning, which is "" for none.
func (s *store) gc(code int, warning string, args ...string) {
	s.t.Helper()
	self, err := os.Executable()
	required.NoError(s.t, err)
	store := url.URL{Scheme: "file", Path: s.dir}
	cmd := exec.CommandContext(s.t.Context(), self, append(args, "--store="+store.String())...)
	cmd.Env = []string{asGC + "=1"}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		s.t.Errorf("gc %q: %v, want the exit code %d\n%s", args, err, code, out)
	}
	if log := string(out); strings.Contains(log, "may be a mistake") != (warning != "") || !strings.Contains(log, warning) {
		s.t.Errorf("gc %q: want the warning %q\n%s", args, warning, log)
	}
}

// keeps checks the ages of the dumps that a namespace still has.
func (s *store) keeps(namespace, want string) {
	s.t.Helper()
	records, err := filepath.Glob(filepath.Join(s.dir, namespace, "web-0/app/*.json"))
	required.NoError(s.t, err)
	var ages []string
	for _, record := range slices.Backward(records) {
		age, err := os.ReadFile(record)
		required.NoError(s.t, err)
		ages = append(ages, string(age))
	}
	if got := strings.Join(ages, " "); got != want {
		s.t.Errorf("namespace %s keeps the dumps with the ages %q, want %q", namespace, got, want)
	}
}
