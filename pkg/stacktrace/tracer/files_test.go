// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

func TestOnlyUnchangedFilesWithMappedCodeAreOfferedWithoutABuildID(t *testing.T) {
	const noID = "-Wl,--build-id=none"
	library := func(name string) string {
		return stacktest.Compile(t, name+".c", "void call(void (*f)(void)) { f(); }", "-shared", "-fPIC", noID)
	}
	calling := library("calling")
	idle := library("idle")
	changed := library("changed")
	model := filepath.Join(t.TempDir(), "model")
	required.NoError(t, os.WriteFile(model, []byte("the weights of a model"), 0o600))
	program := stacktest.Compile(t, "server.c", `#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
int main(int n, char **file) {
  void (*call)(void (*)(void)) = dlsym(dlopen(file[1], RTLD_NOW), "call");
  dlopen(file[2], RTLD_NOW);
  dlopen(file[3], RTLD_NOW);
  mmap(0, 16384, PROT_READ, MAP_PRIVATE, open(file[4], O_RDONLY), 0);
  mmap(0, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE, open(file[5], O_RDONLY), 0);
  call(abort);
}`, noID)
	name := kerneltest.Core(t, nil, program, calling, idle, changed, library("data"), model)
	stacktest.Run(t, "sed", "-i", "s/call/fall/", changed)
	core, files := stacktest.Files(t, name)
	r, err := tracer.Trace(core, files)
	required.NoError(t, err)
	var got []string
	for _, f := range r.WithoutID {
		path := files[f.Index].Content.(*os.File).Name()
		got = append(got, path)
		if f.Executable != (path == program) || !slices.Contains(r.Crash.Modules, corefile.Module{Path: path, Start: f.Start}) {
			t.Errorf("%s is %+v, want its role and address in %+v", path, f, r.Crash.Modules)
		}
	}
	if want := []string{program, calling, idle}; !slices.Equal(got, want) {
		t.Errorf("files without a build ID = %q, want %q", got, want)
	}
}
