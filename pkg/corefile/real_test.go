// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile_test

import (
	"bytes"
	"debug/elf"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// program compiles a program of testdata and returns the path of the executable.
func program(t *testing.T, source string, flags ...string) string {
	t.Helper()
	exe := filepath.Join(t.TempDir(), "crash")
	args := append([]string{"gcc"}, append(flags, "-g", "-pthread", "-o", exe, source)...)
	if strings.HasSuffix(source, ".go") {
		args = append([]string{"go", "build", "-o", exe}, append(flags, source)...)
	}
	required.Programs(t, args[0])
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "GOFLAGS=", "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v failed: %v\n%s", args, err, out)
	}
	return exe
}

// crash runs a program until it crashes and returns the core that the kernel wrote.
func crash(t *testing.T, exe string, args ...string) string {
	t.Helper()
	return kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, append([]string{exe}, args...)...)
}

func parse(t *testing.T, core string) *corefile.Parser {
	t.Helper()
	b, err := os.ReadFile(core)
	must(t, err)
	p := corefile.NewParser()
	defer p.Close()
	_, _ = p.Write(b)
	if p.Err() != nil || !p.HeadDone() || p.PromisedSize() != int64(len(b)) {
		t.Fatalf("%v, head done %v, promises %d of %d", p.Err(), p.HeadDone(), p.PromisedSize(), len(b))
	}
	if file, err := corefile.ReadCrashInfo(bytes.NewReader(b), int64(len(b))); err != nil || !reflect.DeepEqual(file, p.CrashInfo()) {
		t.Fatalf("read as a file: %v\n%+v, must be\n%+v", err, file, p.CrashInfo())
	}
	return p
}

// gdb returns what gdb prints for each command about each core of a program.
func gdb(t *testing.T, exe string, cores []string, commands ...string) (output [][]string) {
	t.Helper()
	required.Programs(t, "gdb")
	const mark = "-=-=-"
	args := []string{"-batch", "-nx", "-iex", "set debuginfod enabled off"}
	for _, core := range cores {
		args = append(args, "-ex", "core-file "+core)
		for _, c := range commands {
			args = append(args, "-ex", "echo "+mark, "-ex", c)
		}
	}
	out, err := exec.Command("gdb", append(args, exe)...).Output()
	all := strings.Split(string(out), mark)[1:]
	if len(all) != len(cores)*len(commands) {
		t.Fatalf("gdb: %v\n%s", err, out)
	}
	return slices.Collect(slices.Chunk(all, len(commands)))
}

var hexNumber = regexp.MustCompile(`0x[0-9a-f]+`)

func numbers(text string) (all []uint64) {
	for _, m := range hexNumber.FindAllString(text, -1) {
		n, _ := strconv.ParseUint(m[2:], 16, 64)
		all = append(all, n)
	}
	return all
}

// buildIDOf reads the note of an executable by its section.
func buildIDOf(t *testing.T, exe string) string {
	t.Helper()
	f, err := elf.Open(exe)
	must(t, err)
	defer f.Close()
	s := f.Section(".note.gnu.build-id")
	if s == nil {
		return ""
	}
	note, err := s.Data()
	if err != nil || len(note) < 16 {
		t.Fatalf("note of the build ID = %x, %v; want at least 16 bytes", note, err)
	}
	return hex.EncodeToString(note[16:])
}

func TestCrashInfoMatchesGDB(t *testing.T) {
	for _, optimization := range []string{"-O0", "-O2"} {
		exe := program(t, "testdata/crash.c", optimization, "-fno-omit-frame-pointer", "-Wl,--build-id")
		cases := []struct {
			how     string
			threads int
			signal  int32
			meaning string
		}{
			{"null", 0, 11, "address not mapped"},
			{"null", 9, 11, "address not mapped"},
			{"divide", 0, 8, "integer divide by zero"},
			{"call", 2, 11, "address not mapped"},
			{"strlen", 0, 11, "address not mapped"},
			{"kill", 0, 11, "sent by kill"},
			{"abort", 0, 6, "sent by tkill"},
		}
		var cores []string
		for _, c := range cases {
			cores = append(cores, crash(t, exe, c.how, strconv.Itoa(c.threads)))
		}
		outputs := gdb(t, exe, cores, "p/x $pc", "p/d $_siginfo.si_code", "p/x $_siginfo._sifields._sigfault.si_addr", "info threads", "set backtrace past-main on", "bt")
		for i, c := range cases {
			t.Run(fmt.Sprint(c.how, c.threads, optimization), func(t *testing.T) {
				info := parse(t, cores[i]).CrashInfo()
				output := outputs[i]
				pc := numbers(output[0])
				code, err := strconv.Atoi(strings.TrimSpace(output[1][strings.LastIndex(output[1], "=")+1:]))
				must(t, err)
				if info.Signal != c.signal || info.Meaning != c.meaning || info.Code != int32(code) || info.HasAddress != (code > 0) || info.HasAddress && info.Address != numbers(output[2])[0] {
					t.Errorf("%+v\ngdb: %q", info, output[:3])
				}
				if info.Executable != exe || info.Comm != "crash" || info.Threads != c.threads+1 || info.Threads != strings.Count(output[3], "LWP") || len(info.Others) != c.threads {
					t.Errorf("%+v\ngdb: %s", info, output[3])
				}
				if want := fmt.Sprintf("LWP %d)", info.TID); !strings.Contains(output[3][strings.Index(output[3], "*"):], want) {
					t.Errorf("thread %d crashed; gdb: %s", info.TID, output[3])
				}
				if c.threads > 0 && info.Rank != 2+c.threads/2 {
					t.Errorf("rank %d of %d", info.Rank, info.Threads)
				}
				if m := info.Modules[0]; m.Path != exe || m.BuildID != buildIDOf(t, exe) || m.BuildID == "" {
					t.Errorf("modules %+v: must begin with the executable, build id %s", info.Modules, buildIDOf(t, exe))
				}
				if info.Frames[0].Address != pc[0] {
					t.Errorf("pc %#x; gdb %#x", info.Frames[0].Address, pc[0])
				}
				if strings.Contains("kill abort", c.how) {
					return // the C library has no frame pointers
				}
				trace := numbers(output[5])
				if c.how == "strlen" && (info.Gap || len(info.Frames) < 2 || info.Frames[1].Address != trace[0] || info.Frames[1].Module != exe) {
					t.Errorf("%+v is not the caller according to gdb:\n%s", info.Frames, output[5])
				}
				for _, frame := range info.Frames[1:] {
					if !slices.Contains(trace, frame.Address) {
						t.Errorf("frame %+v is not in gdb's:\n%s", frame, output[5])
					}
				}
				if optimization == "-O0" && c.how != "kill" && c.how != "abort" && len(info.Frames) < 4 {
					t.Errorf("%d frames of\n%s", len(info.Frames), output[5])
				}
				t.Logf("%d frames, %d modules", len(info.Frames), len(info.Modules))
			})
		}
	}
}

func TestStackOverflowHasFrames(t *testing.T) {
	exe := program(t, "testdata/crash.c", "-O0", "-fno-omit-frame-pointer")
	info := parse(t, crash(t, exe, "overflow")).CrashInfo()
	if info.Signal != 11 || !info.HasAddress || len(info.Frames) != corefile.MaxFrames || info.Frames[7].Module != exe || info.Frames[7].Offset != info.Frames[6].Offset {
		t.Errorf("CrashInfo = %+v, want signal 11 with an address, and %d frames that repeat one call in %s",
			info, corefile.MaxFrames, exe)
	}
}

func TestGoProgramHasBuildIDAndFrames(t *testing.T) {
	exe := program(t, "testdata/crash.go", "-ldflags=-B gobuildid")
	info := parse(t, crash(t, exe)).CrashInfo()
	if info.Signal != 6 || info.Meaning != "sent by tkill" || info.Executable != exe || info.Threads < 2 || len(info.Frames) < 2 {
		t.Errorf("CrashInfo = %+v, want signal 6 sent by tkill in %s, with several threads and frames", info, exe)
	}
	if id := buildIDOf(t, exe); id == "" || info.Frames[0].BuildID != id {
		t.Errorf("build id %q: must be %q", info.Frames[0].BuildID, id)
	}
	if info.Frames[0].Module != exe || info.Frames[1].Module != exe {
		t.Errorf("frames = %+v, want the first two in %s", info.Frames, exe)
	}
}
