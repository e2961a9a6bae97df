// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package minimalcore

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

func TestEachPartOfACopyIsMasked(t *testing.T) {
	started := []string{"/opt/a=b/server", "./a=b/lib.so", "-v", "--key=k3y", "PW=12", "TOKEN=abc", "TOKEN=abcdef", "a/b=slash",
		"PWD=/opt", "EMPTY=", "PEM=one\ntwo"}
	const (
		file = "/opt/a=b/server ./a=b/lib.so -v --key=k3y PW=12\x00 PW=123 TOKEN=abcdefTOKEN=abc a/b=slash PWD=/opt EMPTY= PEM=one\ntwo"
		want = "/opt/a=b/server ./a=b/lib.so -v --key=*** PW=**\x00 PW=123 TOKEN=******TOKEN=*** a/b=***** PWD=**** EMPTY= PEM=*******"
	)
	masked := newMaskedFile(strings.NewReader(file), started)
	for from := range len(file) {
		for _, size := range []int{1, 5, len(file)} {
			got, err := io.ReadAll(io.NewSectionReader(masked, int64(from), int64(size)))
			if part := want[from:min(from+size, len(want))]; err != nil || string(got) != part {
				t.Errorf("%d bytes from %d are %q (%v), want %q", size, from, got, err, part)
			}
		}
	}
}

// gdb prints the command line in the notes when it opens a core.
func TestCutCommandLineIsMasked(t *testing.T) {
	const line = "server --user=shop --key=one tw"
	for want, started := range map[string][]string{
		"server --user=**** --key=******": {"server", "--user=shop", "--key=one two"},
		"server --user=**** --key=*** tw": nil,
	} {
		masked := newMaskedFile(strings.NewReader(line), append(started, argumentsIn(line, started)...))
		if got, err := io.ReadAll(io.NewSectionReader(masked, 0, int64(len(line)))); err != nil || string(got) != want {
			t.Errorf("with the start strings %q, the line is %q (%v), want %q", started, got, err, want)
		}
	}

	whole := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, PID: 7, Args: "server --password=s3cret",
		Threads: []corefiletest.Thread{{TID: 7}},
	})
	var minimal bytes.Buffer
	must(t, Write(&minimal, bytes.NewReader(whole), int64(len(whole)), nil))
	if want := "server --password=******\x00"; !strings.Contains(minimal.String(), want) {
		t.Errorf("the notes of the minimal core lack %q", want)
	}
}

// failingOnce fails the first read of some bytes, like a connection that breaks.
type failingOnce struct {
	io.ReaderAt
	at     int64
	failed bool
}

var errBroken = errors.New("connection reset")

func (f *failingOnce) ReadAt(b []byte, offset int64) (int, error) {
	if !f.failed && offset <= f.at && f.at < offset+int64(len(b)) {
		f.failed = true
		return 0, errBroken
	}
	return f.ReaderAt.ReadAt(b, offset)
}

func TestMinimalCoreLacksTheEnvironment(t *testing.T) {
	for i := range 900 { // more than StartStrings accepts
		t.Setenv(fmt.Sprint("SERVICE_", i), fmt.Sprint("s3cret-", i, strings.Repeat("x", 1200)))
	}
	program := stacktest.Compile(t, "server.c", "int main(void) { return *(volatile int *)0; }", "-g")
	core, _ := stacktest.Crash(t, program)
	whole, err := os.ReadFile(core)
	must(t, err)
	_, files := stacktest.Files(t, core)
	size := int64(len(whole))
	pages, err := Select(bytes.NewReader(whole), size, func(*corefile.Core) []stacktrace.File { return files })
	must(t, err)
	var minimal bytes.Buffer
	must(t, Write(&minimal, bytes.NewReader(whole), size, pages))
	if got := minimal.String(); strings.Contains(got, "s3cret") || !strings.Contains(got, "=*******") {
		t.Errorf("the minimal core has %d values and %d masks, want only masks", strings.Count(got, "s3cret"), strings.Count(got, "=*******"))
	}

	broken := &failingOnce{ReaderAt: bytes.NewReader(whole), at: int64(bytes.Index(whole, []byte("s3cret")))}
	if err := Write(io.Discard, broken, size, pages); !errors.Is(err, errBroken) {
		t.Errorf("if the environment cannot be read, Write returns %v, want that error", err)
	}
}
