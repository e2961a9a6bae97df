// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package bytesize

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
)

func TestParse(t *testing.T) {
	for s, want := range map[string]int64{
		"0": 0, "1": 1, "512Mi": 512 << 20, "1.5Gi": 3 << 29, "0.5Ki": 512, "2Ti": 2 << 40, "20G": 20e9, "1k": 1000,
		"7Ei": 7 << 60, "1E": 1e18, "9223372036854775807": math.MaxInt64,
		"100Ki": 100 << 10, "500k": 500e3, "1e12": 1e12, "1E3": 1000, "1e+3": 1000, "15e-1": 2, "+1": 1, ".5Gi": 1 << 29, "1.Gi": 1 << 30,
		"500m": 1, "1500m": 2, "0.5": 1, "0.0001Ki": 1, "1u": 1, "0m": 0,
		"8Ei": math.MaxInt64, "9223372036854775808": math.MaxInt64, "1e40": math.MaxInt64,
	} {
		if got, err := Parse(s); err != nil || got != want {
			t.Errorf("%q: got %d, %v; want %d", s, got, err, want)
		}
		if want == math.MaxInt64 {
			continue // some of these values overflow in Kubernetes
		}
		if q, err := resource.ParseQuantity(s); err != nil || q.Value() != want {
			t.Errorf("%q: Kubernetes returns %d, %v; want %d", s, q.Value(), err, want)
		}
	}
	for _, s := range []string{
		"", "-1", "-1m", "Gi", ".", ".Gi", "1..5Gi", "1 Gi", "1GB", "1gi", "1K", "1e", "1e3Gi", "1e-41", "1e999999999",
		"0x10", "1_000", "1/2", "1\n", "\uff11", strings.Repeat("0", 1000), strings.Repeat("9", 1000) + "Gi",
	} {
		if got, err := Parse(s); err == nil {
			t.Errorf("%.40q: got %d, want an error", s, got)
		}
	}
}

func TestSmallSizeNeedsAUnit(t *testing.T) {
	for s, want := range map[string]int64{
		"2048": 0, "0.2": 0, "1.0": 0, "+1": 0, "1e6": 0, "1048575": 0,
		"1": 1, "1048576": 1 << 20, "2Ki": 2048, "0.2Gi": 214748365, "500k": 500e3, "1e9": 1e9,
	} {
		if got, err := ParsePositive(s); got != want || (err == nil) != (want > 0) {
			t.Errorf("ParsePositive(%q) = %d, %v; want %d, or an error for 0", s, got, err, want)
		}
	}
}

func TestParsePositiveRejectsZeroAndFractions(t *testing.T) {
	for _, s := range []string{"0", "0Gi", "much", "500m", "1500m", "1u"} {
		if got, err := ParsePositive(s); err == nil {
			t.Errorf("%q: got %d, want an error", s, got)
		}
	}
	if got, err := ParsePositive("1"); err != nil || got != 1 {
		t.Errorf("1: got %d, %v", got, err)
	}
}

// A limit without a unit would remove all dumps.
func TestParseOptionalLimitRejectsLessThanOneMebibyte(t *testing.T) {
	for _, s := range []string{"1", "500", "500m", "1e3", "1023Ki", "1M"} {
		if got, err := ParseOptionalLimit(s); err == nil {
			t.Errorf("%q: got %d, want an error", s, got)
		}
	}
	for s, want := range map[string]int64{"0": 0, "1Mi": 1 << 20, "1e12": 1e12} {
		if got, err := ParseOptionalLimit(s); err != nil || got != want {
			t.Errorf("%q: got %d, %v; want %d", s, got, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, s := range []string{"0", "1.5Gi", "500m", "1e9", "-1", "8Ei"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		n, err := Parse(s)
		if err != nil {
			return
		}
		if n < 0 {
			t.Fatalf("Parse(%q) = %d, want no negative size", s, n)
		}
		if again, err := Parse(strconv.FormatInt(n, 10)); err != nil || again != n {
			t.Fatalf("%q: %d, then %d, %v", s, n, again, err)
		}
	})
}
