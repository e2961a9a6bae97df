// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/modules"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
)

func TestP20_ModulesAreStoredOnlyForIdentifiedPods(t *testing.T) {
	for name, c := range map[string]struct {
		container func(*identity.Container)
		meta      func(*spool.Meta)
		errs      []error
		stored    bool
	}{
		"identified":         {stored: true},
		"disabled":           {container: func(c *identity.Container) { c.NamespaceLabels = nil }},
		"no namespace UID":   {container: func(c *identity.Container) { c.NamespaceUID = "" }},
		"unverified process": {meta: func(m *spool.Meta) { m.Verified = false }},
		"setuid program":     {meta: func(m *spool.Meta) { m.Dumpable = 2 }},
		"identified later":   {errs: []error{identity.ErrUnavailable}, stored: true},
		"unknown later":      {errs: []error{identity.ErrUnavailable, identity.ReasonNoContainer}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.identity.errs = c.errs
			f.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: admission.Enabled}
			if c.container != nil {
				c.container(&f.identity.result)
			}
			if c.meta == nil {
				c.meta = func(*spool.Meta) {}
			}
			f.crash(t, c.meta).Close()
			var want []storage.Module
			if c.stored {
				want = []storage.Module{{Namespace: "shop", NamespaceUID: "u", BuildID: "00ff"}}
			}
			if !slices.Equal(f.stored, want) {
				t.Errorf("stored %+v, want %+v", f.stored, want)
			}
		})
	}
}

func TestOnlyMatchedFilesAreStoredUnderTheirDigests(t *testing.T) {
	for _, label := range []string{admission.Enabled, admission.Disabled} {
		f := newFixture(t)
		f.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: label}
		w, crash := f.begin(t)
		f.Decide(t.Context(), crash)
		for _, content := range []string{"libc", "model", "program"} {
			_, err := f.open(t, crash).WriteString(content)
			must(t, err)
		}
		r := report("main")
		r.WithoutID = []stacktrace.CodeFile{{Index: -1}, {Index: 2, Start: 0x4000, Executable: true}, {Index: 3}}
		f.tracedWith(t, w, crash, r)
		e := f.end(t, w, crash, spool.Outcome{Answered: true})
		saved, _ := e.ReadFile(spool.ContextDir+"/"+contextarchive.DigestsFile, maxContext)
		var want []storage.Module
		var digests []byte
		if label == admission.Enabled {
			sum := fmt.Sprintf("%x", sha256.Sum256([]byte("program")))
			want = []storage.Module{
				{Namespace: "shop", NamespaceUID: "u", BuildID: "00ff"},
				{Namespace: "shop", NamespaceUID: "u", BuildID: sum, Hashed: true},
			}
			digests = contextarchive.EncodeDigests([]contextarchive.Digest{{Start: 0x4000, Executable: true, SHA256: sum}})
		}
		if !slices.Equal(f.stored, want) || !slices.Equal(saved, digests) {
			t.Errorf("%s: stored %+v with the digests %s, want %+v with %s", label, f.stored, saved, want, digests)
		}
	}
}

func TestExecutableAndFilesOnTheStacksAreStoredFirst(t *testing.T) {
	f := newFixture(t)
	f.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: admission.Enabled}
	w, crash := f.begin(t)
	f.Decide(t.Context(), crash)
	r := report("main")
	r.Stacks = append(r.Stacks, stacktrace.Stack{Count: 1, Frames: []stacktrace.Frame{{Module: "libpool"}}})
	r.BuildIDs = []string{"00", "01", "02", ""}
	r.WithoutID = []stacktrace.CodeFile{{Index: 3, Start: 3, Executable: true}}
	r.Crash.Executable = "a"
	for i, path := range []string{"unused", "libpool", "libc", "a"} {
		r.Crash.Modules = append(r.Crash.Modules, corefile.Module{Path: path, BuildID: r.BuildIDs[i], Start: uint64(i)})
		f.open(t, crash)
	}
	f.tracedWith(t, w, crash, r)
	f.end(t, w, crash, spool.Outcome{Answered: true}).Close()
	var got []string
	for _, m := range f.stored {
		got = append(got, m.BuildID)
	}
	if want := []string{fmt.Sprintf("%x", sha256.Sum256(nil)), "02", "01", "00"}; !slices.Equal(got, want) {
		t.Errorf("stored %q, want %q", got, want)
	}
}

func TestOnlyTheUploadOfTheCoreWaitsForDigests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hashed := make(chan struct{})
		f := newFixture(t, func(o *testOptions) { o.StoreModules = func([]modules.File) { <-hashed } })
		f.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: admission.Enabled}
		w, crash := f.begin(t)
		f.Decide(t.Context(), crash)
		defer f.open(t, crash).Close()
		finish(t, w, spool.Outcome{Answered: true})
		f.Ended(crash)
		synctest.Wait()
		f.scanOnce(t)
		if len(f.recorded) != 1 || len(f.offered) != 0 {
			t.Errorf("%d records and %d uploads, want only the record", len(f.recorded), len(f.offered))
		}
		close(hashed)
		f.wait(t, crash.Entry).Close()
	})
}

func TestFirstMappedFilesOfAllMessagesAreKept(t *testing.T) {
	f := newFixture(t)
	f.maxFiles = 2
	w, crash := f.begin(t)
	f.Decide(t.Context(), crash)
	for i, file := range []*os.File{f.open(t, crash), f.open(t, crash), f.open(t, crash)} {
		if _, err := file.Stat(); (err == nil) != (i < f.maxFiles) {
			t.Errorf("file %d: %v; want only the first %d files open", i, err, f.maxFiles)
		}
	}
	f.end(t, w, crash, spool.Outcome{Answered: true}).Close()
}

// On a busy node, the pod of a program that crashes at its start is unknown at the decision.
func TestModulesWaitForALateIdentityButNotForAnOutage(t *testing.T) {
	for late, want := range map[time.Duration]int{retryTimeout / 2: 1, 2 * retryTimeout: 0} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: admission.Enabled}
			f.identity.wait = make(chan struct{})
			time.AfterFunc(late, func() { close(f.identity.wait) })
			w, crash := f.begin(t)
			hold, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
			defer cancel()
			f.Decide(hold, crash)
			mapped := f.open(t, crash)
			time.Sleep(late + time.Second)
			f.end(t, w, crash, spool.Outcome{Answered: true})
			if _, err := mapped.Stat(); len(f.stored) != want || !errors.Is(err, fs.ErrClosed) {
				t.Errorf("with an identity after %v, %d programs are stored and Stat returns %v; want %d and a closed file",
					late, len(f.stored), err, want)
			}
		})
	}
}
