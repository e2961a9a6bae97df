// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/storage/contextarchive"
)

// uploadedContext scans the spool, and returns the first dump, which is closed, and its context.
func (f *fixture) uploadedContext(t *testing.T) (*upload.Opened, []contextarchive.File) {
	t.Helper()
	f.scanOnce(t)
	o, err := f.offered[0].Open()
	must(t, err)
	files, err := o.Context(t.Context())
	must(t, errors.Join(err, o.File.Close()))
	return o, files
}

func TestContextIsGatheredIfItWasNotSavedDuringTheCrash(t *testing.T) {
	for _, collected := range []bool{true, false} {
		gathered := 0
		f := newFixture(t, func(o *testOptions) {
			o.Gather = func(context.Context, cgroup.ID, identity.Container) ([]contextarchive.File, error) {
				gathered++
				return []contextarchive.File{{Name: "pod.json", Data: []byte("late")}}, nil
			}
		})
		name := f.entry(t, 0, spool.Outcome{Answered: true})
		e, err := f.spool.Entry(name)
		must(t, err)
		must(t, e.WriteFile(spool.ContextDir+"/proc/maps", []byte("maps")))
		if collected {
			must(t, e.WriteFile(spool.ContextDir+"/pod.json", []byte("then")))
		}
		must(t, e.Close())
		_, files := f.uploadedContext(t)
		got := map[string]string{}
		for _, file := range files {
			got[file.Name] = string(file.Data)
		}
		if want := map[bool]string{true: "then", false: "late"}[collected]; len(got) != 2 ||
			got["pod.json"] != want || got["proc/maps"] != "maps" {
			t.Errorf("collected %v: %v", collected, got)
		}
		if (gathered == 0) != collected {
			t.Errorf("collected %v: gathered %d times", collected, gathered)
		}
	}
}

func TestContextSizeIsLimited(t *testing.T) {
	f := newFixture(t)
	name := f.entry(t, 0, spool.Outcome{Answered: true})
	e, err := f.spool.Entry(name)
	must(t, err)
	for i := range 6 {
		must(t, e.WriteFile(fmt.Sprint(spool.ContextDir, "/proc/", i), make([]byte, 2<<20+1)))
	}
	must(t, e.WriteFile(spool.ContextDir+"/status", []byte("small")))
	must(t, e.Close())
	_, files := f.uploadedContext(t)
	size := 0
	small := false
	for _, file := range files {
		size += len(file.Data)
		small = small || file.Name == "status"
	}
	if size > maxContext || size < maxContext/2 || !small {
		t.Errorf("%d files with %d bytes, at most %d; contains the small file: %v", len(files), size, maxContext, small)
	}
}

func TestContextThatCannotBeSavedIsUploaded(t *testing.T) {
	f := newFixture(t)
	e, err := f.spool.Entry(f.entry(t, 0, spool.Outcome{Answered: true}))
	must(t, err)
	must(t, e.WriteFile(spool.ContextDir+"/pod.json/.x", nil)) // the write fails, as on a full disk
	must(t, e.Close())
	o, files := f.uploadedContext(t)
	if len(files) != 1 || files[0].Name != "pod.json" || string(files[0].Data) != o.Record.Spec.PodName {
		t.Errorf("Context = %q, want pod.json with the name of the pod", files)
	}
}
