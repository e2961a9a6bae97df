// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"bytes"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace/language/languagetest"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

// The recording of arm64 is from a core that qemu-aarch64 has written.
func TestRecordedStacks(t *testing.T) { languagetest.Replay(t, Language) }

func FuzzDamagedProgram(f *testing.F) { languagetest.Fuzz(f, Language) }

func TestOtherVersionsOfGoAreNotSupported(t *testing.T) {
	r := stacktest.Recordings[languagetest.Recording](t)["testdata/1.27"]
	for at, block := range r.File {
		r.File[at] = bytes.ReplaceAll(block, []byte("go1.27"), []byte("go1.99"))
	}
	p, err := r.Process()
	if err != nil {
		t.Fatal(err)
	}
	runtime, err := Language.New(p, nil)
	if runtime != nil || err == nil || !strings.Contains(err.Error(), "version 1.99 of Go is not supported") {
		t.Errorf("got %v, %v", runtime, err)
	}
}

func TestNamesAreThoseThatEachVersionPrints(t *testing.T) {
	for _, test := range []struct {
		minor      int
		name, want string
	}{
		{27, "main.(*depot).count.func1", "main.(*depot).count.func1"},
		{27, "main.sum[go.shape.[]int].func1", "main.sum[...].func1"},
		{27, "main.(*List[go.shape.[]int]).Len", "main.(*List[...]).Len"},
		{27, "main.(*List[go.shape.[]int]).Map[go.shape.map[string]int].func1", "main.(*List[...]).Map[...].func1"},
		{26, "main.setup[go.shape.int].get[go.shape.int].func1", "main.setup[...].func1"},
	} {
		if got := layouts[test.minor].printedName(test.name); got != test.want {
			t.Errorf("with Go 1.%d, %s has the name %s, want %s", test.minor, test.name, got, test.want)
		}
	}
}
