// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"debug/elf"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
)

const id = "93ac61ec5a8eb1396f9fbd350e3169a558528a40"

func serverCrash() corefile.CrashInfo {
	return corefile.CrashInfo{
		Class: elf.ELFCLASS64, Data: elf.ELFDATA2LSB, Machine: elf.EM_X86_64,
		Signal: 11, Code: 1, HasCode: true, Meaning: "address not mapped", Fault: true, Address: 8, HasAddress: true,
		PID: 1, TID: 9, Comm: "server", Executable: "/app/server", Threads: 14, Rank: 3,
		Frames: []corefile.Location{
			{Address: 0x55d0c8a3ff2c, Module: "/app/server", Offset: 0x1f2c, BuildID: id},
			{Address: 0x55d0c8a3fa00, Module: "/app/server", Offset: 0x1a00, BuildID: id},
		},
		Others:  []corefile.ThreadLocation{{TID: 1, Address: 0x1000}},
		Modules: []corefile.Module{{Path: "/app/server", BuildID: id, Start: 0x55d0c8a3e000}},
	}
}

func TestSummaryText(t *testing.T) {
	for _, c := range []struct {
		change func(*corefile.CrashInfo)
		want   string
	}{
		{func(*corefile.CrashInfo) {}, "null pointer, field at offset 8 in /app/server+0x1f2c (build-id 93ac61ec...), thread 3 of 14"},
		{func(info *corefile.CrashInfo) { info.Threads, info.Rank = 1, 1 }, "null pointer, field at offset 8 in /app/server+0x1f2c (build-id 93ac61ec...)"},
		{func(info *corefile.CrashInfo) { info.Rank = 0 }, "null pointer, field at offset 8 in /app/server+0x1f2c (build-id 93ac61ec...), one of at least 14 threads"},
		{func(info *corefile.CrashInfo) { info.Frames[0] = corefile.Location{} }, "null pointer, field at offset 8 in 0x0, called from /app/server+0x1a00 (build-id 93ac61ec...), thread 3 of 14"},
		{func(info *corefile.CrashInfo) {
			*info = corefile.CrashInfo{Class: info.Class, Signal: 6, Code: -6, HasCode: true, Meaning: "sent by tkill", Executable: "/app/a\x1b[2J\n", Frames: []corefile.Location{{Address: 1, Module: "/lib/c", Offset: 2}, {Module: "/app/a\x1b[2J\n", Offset: 3}}}
		}, `abort in /lib/c+0x2, called from /app/a\x1b[2J\n+0x3`},
		{func(info *corefile.CrashInfo) {
			info.Signal = 66
			info.Meaning = ""
			info.Code = 77
			info.HasAddress = false
			info.Frames = nil
			info.Threads = 0
		}, "signal 66"},
		{func(info *corefile.CrashInfo) {
			*info = corefile.CrashInfo{Class: info.Class, Signal: 6, Executable: "/app/x", Gap: true, Frames: []corefile.Location{{Module: "/lib/c", Offset: 2}, {Module: "/app/x", Offset: 3}}}
		}, "abort in /lib/c+0x2, reached through /app/x+0x3"},
		{func(info *corefile.CrashInfo) { info.Signal = 0 }, "Snapshot of a running process with 14 threads"},
		{func(info *corefile.CrashInfo) { info.Signal, info.Threads = 0, 1 }, "Snapshot of a running process with 1 thread"},
		{func(info *corefile.CrashInfo) { info.Signal, info.Threads = 0, 0 }, ""},
	} {
		info := serverCrash()
		c.change(&info)
		if got := Summary(info, nil).Text; got != c.want {
			t.Errorf("%q, must be %q", got, c.want)
		}
	}
}

func TestSummaryContainsCrashInfo(t *testing.T) {
	s := Summary(serverCrash(), nil)
	want := &v1alpha1.CrashSummary{
		Text: s.Text, ErrorKind: v1alpha1.ErrorFault, Signature: s.Signature, BuildID: id, Architecture: "amd64", Threads: 14, Thread: 3, TID: 9, Code: "address not mapped", Address: "0x8",
		Frames: []v1alpha1.CrashFrame{
			{Address: "0x55d0c8a3ff2c", Module: "/app/server", Offset: "0x1f2c", BuildID: id}, {Address: "0x55d0c8a3fa00", Module: "/app/server", Offset: "0x1a00", BuildID: id},
		},
		Others:  []v1alpha1.ThreadPlace{{TID: 1, Address: "0x1000"}},
		Modules: []v1alpha1.CrashModule{{Path: "/app/server", BuildID: id, Start: "0x55d0c8a3e000"}},
	}
	if !reflect.DeepEqual(s, want) || len(s.Signature) != 16 {
		t.Errorf("%+v, must be %+v", s, want)
	}
	if Summary(corefile.CrashInfo{}, nil) != nil {
		t.Error("summary without crash information")
	}
}

func TestSignatureIdentifiesBug(t *testing.T) {
	was := Summary(serverCrash(), nil).Signature
	for name, c := range map[string]struct {
		change func(*corefile.CrashInfo)
		same   bool
	}{
		"elsewhere in memory": {func(info *corefile.CrashInfo) {
			info.Frames[0].Address = 1
			info.Modules[0].Start = 2
			info.PID = 3
			info.Address = 4
		}, true},
		"under another path": {func(info *corefile.CrashInfo) {
			info.Executable = "/a"
			info.Modules[0].Path = "/a"
			info.Frames[0].Module = "/a"
		}, true},
		"deep callers":     {func(info *corefile.CrashInfo) { info.Frames = append(info.Frames, make([]corefile.Location, 3)...) }, false},
		"another signal":   {func(info *corefile.CrashInfo) { info.Signal = 7 }, false},
		"another location": {func(info *corefile.CrashInfo) { info.Frames[0].Offset++ }, false},
		"another caller":   {func(info *corefile.CrashInfo) { info.Frames[1].Offset++ }, false},
		"another build":    {func(info *corefile.CrashInfo) { info.Modules[0].BuildID = "00" }, false},
	} {
		info := serverCrash()
		c.change(&info)
		if got := Summary(info, nil).Signature; (got == was) != c.same {
			t.Errorf("%s: %s, was %s", name, got, was)
		}
	}
}

func TestNoSignatureWithoutKnownModule(t *testing.T) {
	info := serverCrash()
	info.Frames = []corefile.Location{{Address: 0x7f0000001234}, {Address: 0x7f0000005678}}
	if got := Summary(info, nil).Signature; got != "" {
		t.Errorf("Signature = %q, want none", got)
	}
	info.Frames = append(info.Frames, corefile.Location{Address: 0x401000, Module: "/app/server", Offset: 0x1000})
	if Summary(info, nil).Signature == "" {
		t.Error("no signature although a caller is known")
	}
}

func TestSummaryIsBoundedAndPrintable(t *testing.T) {
	info := serverCrash()
	forged := strings.Repeat("/\xff\x1b\u202e", 2000)
	info.Executable = forged
	p := corefile.Location{Module: forged, Offset: 1, BuildID: id}
	info.Frames = nil
	info.Others = nil
	info.Modules = nil
	for range 100 {
		info.Frames = append(info.Frames, p)
		info.Others = append(info.Others, corefile.ThreadLocation{TID: 1, Location: p})
		info.Modules = append(info.Modules, corefile.Module{Path: forged})
	}
	s := Summary(info, nil)
	if len(s.Frames) != v1alpha1.MaxFrames || len(s.Others) != v1alpha1.MaxOtherThreads || len(s.Modules) != v1alpha1.MaxModules {
		t.Errorf("%d frames, %d others, %d modules", len(s.Frames), len(s.Others), len(s.Modules))
	}
	for _, text := range []string{s.Text, s.Frames[7].Module, s.Others[15].Module, s.Modules[31].Path} {
		if len(text) == 0 || len(text) > 800 || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
			t.Errorf("%d bytes: %q", len(text), text)
		}
	}
}

func TestArchitectureNames(t *testing.T) {
	for want, f := range map[string]corefile.CrashInfo{
		"arm64":   {Class: elf.ELFCLASS64, Machine: elf.EM_AARCH64},
		"386":     {Class: elf.ELFCLASS32, Machine: elf.EM_386},
		"ppc64le": {Class: elf.ELFCLASS64, Data: elf.ELFDATA2LSB, Machine: elf.EM_PPC64},
		"sparcv9": {Class: elf.ELFCLASS64, Machine: elf.EM_SPARCV9},
	} {
		if got := Summary(f, nil).Architecture; got != want {
			t.Errorf("%q, must be %q", got, want)
		}
	}
}

// The node handler gets the crash information from corestack, and the upload reads it from the
// core.
func TestSummaryOfReportEqualsThatOfCore(t *testing.T) {
	for _, path := range []string{"/app/server", "/app/caf\xe9/\x1b[2J é", "/" + strings.Repeat("deep/", 800) + "server"} {
		for _, traced := range []bool{true, false} {
			r := report(3, 1)
			r.Stacks[0].Frames[0].Module = path
			r.Stacks[0].Frames[1].File = path
			if !traced {
				r.Stacks = nil
			}
			info := serverCrash()
			info.Executable = path
			info.Modules[0].Path = path
			info.Frames[0].Module = path
			info.Others[0].Module = path
			r.Crash = info
			want := Summary(info, r)
			r.MakePrintable()
			var decoded stacktrace.Report
			if b, err := json.Marshal(r); err != nil || json.Unmarshal(b, &decoded) != nil {
				t.Fatalf("the report does not survive JSON: encoded as %s, %v", b, err)
			}
			if got := Summary(decoded.Crash, &decoded); !reflect.DeepEqual(got, want) {
				t.Errorf("%.40q: %+v, must be %+v", path, got, want)
			}
		}
	}
}
