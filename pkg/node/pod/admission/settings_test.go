// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/spool"
)

// withSetting returns a pod with the label of its namespace and the annotation, unless they are "".
func withSetting(key, label, annotation string) *Pod {
	p := &Pod{Namespace: "n", NamespaceLabels: map[string]string{}, Annotations: map[string]string{}}
	if label != "" {
		p.NamespaceLabels[key] = label
	}
	if annotation != "" {
		p.Annotations[key] = annotation
	}
	return p
}

func TestSettingsLowerTheSizeLimit(t *testing.T) {
	for _, c := range []struct {
		label, annotation string
		want              int64
	}{
		{"", "", 1 << 30},
		{"64Mi", "", 64 << 20},
		{"2Gi", "", 1 << 30},
		{"128Mi", "64M", 64e6},
		{"64Mi", "2Ti", 64 << 20},
		{"64Mi", "128Mi", 64 << 20},
		{"128Mi", "64Mi", 64 << 20},
		{"", "64Mi", 64 << 20},
		{"64Mi", "much", 1},
		{"much", "64Mi", 1},
		{"64Mi", "0", 64 << 20},
		{"", "0", 1 << 30},
		{"", "-1", 1},
		{"", "500k", 500e3},
		{"100Ki", "", 100 << 10},
		{"", "2e6", 2e6},
		{"", "100", 1},
	} {
		config := Config{MaxSize: 1 << 30}
		if got := config.settingsFor(withSetting(KeyMaxSize, c.label, c.annotation)).maxSize; got != c.want {
			t.Errorf("%+v: maxSize = %d, want %d", c, got, c.want)
		}
	}
}

// The owner of a pod may set the limit to keep secrets out of the store.
func TestMisspelledSizeNeverStoresMore(t *testing.T) {
	const zero = `0 does not lower the limit, but "1" keeps the stack trace and no memory; ` +
		"using a limit of 1073741824 bytes"
	const unclear = "must be a size such as 512Mi or 2G; keeping only the headers and registers of cores"
	for value, want := range map[string]struct {
		bytes   int64
		problem string
	}{
		"20KB":         {20_000, "write it as 20k; using a limit of 20000 bytes"},
		"20K":          {20_000, "write it as 20k; using a limit of 20000 bytes"},
		"20ki":         {20 << 10, "write it as 20Ki; using a limit of 20480 bytes"},
		"20 Ki":        {20 << 10, "write it as 20Ki; using a limit of 20480 bytes"},
		" 1.5 MiB\n":   {3 << 19, "write it as 1.5Mi; using a limit of 1572864 bytes"},
		"500m":         {500e6, "write it as 500M; using a limit of 500000000 bytes"},
		"4096 bytes":   {1, unclear},
		"2048":         {1, unclear},
		"2tb":          {1 << 30, "write it as 2T; using a limit of 1073741824 bytes"},
		"0":            {1 << 30, zero},
		"0 MB":         {1 << 30, zero},
		"":             {1, unclear},
		"1,5G":         {1, unclear},
		"1.2.3M":       {1, unclear},
		"20 000":       {1, unclear},
		"20e":          {1, unclear},
		"20 kilobytes": {1, unclear},
		"none":         {1, unclear},
	} {
		setting := map[string]string{KeyMaxSize: value}
		for _, p := range []Pod{{Annotations: setting}, {NamespaceLabels: setting}} {
			d := New(Config{Capture: true, MaxSize: 1 << 30, MaxPerHour: 1, MaxConcurrent: 1}).Admit(p)
			if d.MaxSize != want.bytes || len(d.Invalid) != 1 || d.Invalid[0].Problem != quote(value)+": "+want.problem {
				t.Errorf("%q: got %d bytes and %+v, want %+v", value, d.MaxSize, d.Invalid, want)
			}
		}
	}
}

func TestIgnoredAnnotationReportsLimitOfNamespace(t *testing.T) {
	c := Config{MaxSize: 1 << 30, MaxPerHour: 10}
	for key, limit := range map[string]struct{ value, text string }{KeyMaxSize: {"5k", "5000 bytes"}, KeyMaxPerHour: {"5", "5 dumps"}} {
		want := "using a limit of " + limit.text
		if got := c.settingsFor(withSetting(key, limit.value, "0")).invalid; len(got) != 1 || !strings.HasSuffix(got[0].Problem, want) {
			t.Errorf("%s: got %+v, want %q", key, got, want)
		}
	}
}

func TestOnlyAHigherLimitOfAPodIsReported(t *testing.T) {
	const ignored = "ignoring it, because the namespace has a lower limit; "
	for _, c := range []struct{ key, label, annotation, want string }{
		{KeyMaxSize, "1", "2Gi", ignored + "keeping only the headers and registers of cores"},
		{KeyMaxSize, "8Ki", "1Gi", ignored + "using a limit of 8192 bytes"},
		{KeyMaxPerHour, "1", "4", ignored + "using a limit of 1 dumps"},
		{KeyMaxSize, "1Mi", "1024Ki", ""},
		{KeyMaxSize, "1Mi", "1Ki", ""},
		{KeyMaxSize, "", "2Ti", ""},
		{KeyMaxPerHour, "2", "2", ""},
		{KeyMaxPerHour, "2", "1", ""},
	} {
		var want []InvalidSetting
		if c.want != "" {
			want = []InvalidSetting{{Where: OnPod, Key: c.key, Problem: c.want, First: true}}
		}
		if got := New(config).Admit(*withSetting(c.key, c.label, c.annotation)).Invalid; !slices.Equal(got, want) {
			t.Errorf("%+v: the problems are %+v", c, got)
		}
	}
}

func TestPodCannotRaiseTheHourlyLimitOfItsNamespace(t *testing.T) {
	a, p := New(config), *withSetting(KeyMaxPerHour, "1", "4")
	a.Admit(p).Done(kept)
	wantDrop(t, a.Admit(p), spool.ReasonRateLimit)
}

func TestSettingsLowerTheRateLimit(t *testing.T) {
	c := Config{MaxPerHour: 10}
	for _, x := range []struct {
		label, annotation string
		want              int
	}{{"5", "2", 2}, {"2", "5", 2}, {"20", "", 10}, {"", "99999999999999999", 10}, {"", "1e3", 10}, {"0", "", 10}} {
		if got := c.settingsFor(withSetting(KeyMaxPerHour, x.label, x.annotation)).maxPerHour; got != x.want {
			t.Errorf("%+v: maxPerHour = %d, want %d", x, got, x.want)
		}
	}
}

func TestInvalidSettingsAreMarkedAtTheFirstCrash(t *testing.T) {
	a := New(config)
	s := web
	s.NamespaceLabels = map[string]string{KeyMaxPerHour: "many"}
	s.Annotations = map[string]string{KeyCapture: "NEVER\x1b[31m", KeyMaxSize: strings.Repeat("9", 1000)}
	for i := range 3 {
		d := a.Admit(s)
		if len(d.Invalid) != 3 {
			t.Fatalf("invalid settings = %+v, want 3", d.Invalid)
		}
		for _, p := range d.Invalid {
			if p.First != (i == 0) || !printable(p.Problem) || len(p.Problem) > 512 {
				t.Errorf("crash %d: invalid setting = %+v, want First only in crash 0, and at most 512 printable bytes", i, p)
			}
		}
	}
	other := s
	other.UID = "u2"
	first := 0
	for _, p := range a.Admit(other).Invalid {
		if p.First {
			first++
		}
	}
	if first != 2 {
		t.Errorf("%d invalid settings of another pod are marked, want the 2 of the pod", first)
	}
}

func printable(s string) bool {
	return strings.IndexFunc(s, func(r rune) bool { return r < ' ' || r > '~' }) < 0
}

func FuzzSettings(f *testing.F) {
	f.Add("enabled", "1Gi", "3", "disabled", "2Gi", "x")
	f.Add("x", "1 kb", "x", "on", "2 kb", "x")
	f.Add("on", "20 kb", "1", "off", "0.0 MiB", "")
	f.Add("", "\x00", "-1", "Enabled", "1e999999999", "99999999999999999999")
	f.Fuzz(func(t *testing.T, a, b, c, d, e, g string) {
		s := config.settingsFor(&Pod{
			NamespaceLabels: map[string]string{KeyCapture: a, KeyMaxSize: b, KeyMaxPerHour: c},
			Annotations:     map[string]string{KeyCapture: d, KeyMaxSize: e, KeyMaxPerHour: g},
		})
		if s.maxSize < 1 || s.maxSize > config.MaxSize || s.maxPerHour < 1 || s.maxPerHour > config.MaxPerHour ||
			len(s.invalid) > 7 {
			t.Fatalf("settings = %+v, want positive limits within those of the node, and at most 7 invalid settings", s)
		}
		for _, p := range s.invalid {
			if !printable(p.Problem) || len(p.Problem) > 512 {
				t.Fatalf("problem = %q, want at most 512 printable bytes", p.Problem)
			}
		}
	})
}

func TestLabelOfNamespaceReplacesDefaultForModules(t *testing.T) {
	for _, c := range []struct {
		byDefault     bool
		label         string
		want, invalid bool
	}{
		{false, "", false, false}, {true, "", true, false}, {false, Enabled, true, false}, {true, Disabled, false, false}, {true, "no", false, false}, {true, "never", true, true},
	} {
		config := Config{StoreModules: c.byDefault}
		if got := config.settingsFor(withSetting(KeyStoreModules, c.label, "")); got.storeModules != c.want || len(got.invalid) == 1 != c.invalid {
			t.Errorf("%+v: settings = %+v, want storeModules %t, and an invalid setting: %t", c, got, c.want, c.invalid)
		}
	}
}
