// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package procfs

import (
	"math"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

var must = required.NoError

func TestSoftLimitEqualsGetrlimit(t *testing.T) {
	b, err := os.ReadFile("/proc/self/limits")
	must(t, err)
	for name, resource := range map[string]int{CoreLimit: unix.RLIMIT_CORE, FileSizeLimit: unix.RLIMIT_FSIZE} {
		var limit unix.Rlimit
		must(t, unix.Prlimit(0, resource, nil, &limit))
		if got, ok := SoftLimit(b, name); !ok || got != limit.Cur {
			t.Errorf("%s: %d %v, want %d", name, got, ok, limit.Cur)
		}
	}
}

func TestHardLimitIsTheSecondColumn(t *testing.T) {
	for columns, want := range map[string]uint64{"0 0": 0, "0 unlimited": math.MaxUint64, "0 8192": 8192} {
		if got, ok := HardLimit([]byte(CoreLimit+"  "+columns+"  bytes\n"), CoreLimit); !ok || got != want {
			t.Errorf("HardLimit of %q = %d, %t; want %d", columns, got, ok, want)
		}
	}
	if got, ok := HardLimit([]byte(CoreLimit+"  0\n"), CoreLimit); ok {
		t.Errorf("HardLimit of a single column = %d, want no limit found", got)
	}
}

func TestSoftLimitRefusesInvalidLines(t *testing.T) {
	for _, text := range []string{"", "Max core file size", "Max core file size \n", "Max core file size x y bytes\n", "Max core file sizes 1 1\n", " Max core file size 1\n"} {
		if got, ok := SoftLimit([]byte(text), CoreLimit); ok {
			t.Errorf("SoftLimit(%q) = %d, want no limit found", text, got)
		}
	}
	if got, ok := SoftLimit([]byte("Max core file size        unlimited            unlimited            bytes     \n"), CoreLimit); !ok || got != math.MaxUint64 {
		t.Errorf("SoftLimit of unlimited = %d, %t; want MaxUint64", got, ok)
	}
}

func FuzzSoftLimit(f *testing.F) {
	f.Add([]byte("Max core file size        0                    unlimited            bytes     \n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if n, ok := SoftLimit(b, CoreLimit); !ok && n != 0 && n != math.MaxUint64 {
			t.Errorf("SoftLimit = %d, false; want 0 or MaxUint64 for invalid text", n)
		}
	})
}
