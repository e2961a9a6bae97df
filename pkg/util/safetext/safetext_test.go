// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package safetext

import (
	"regexp"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func TestFunctions(t *testing.T) {
	repeat := strings.Repeat
	for _, test := range []struct {
		function  string
		f         func(string, int) string
		limit     int
		text, out string
	}{
		{"Line", Line, 9, "", ""},
		{"Line", Line, 99, `a "quoted" \ one`, `a "quoted" \ one`},
		{"Line", Line, 99, "a\nb", `a\nb`},
		{"Line", Line, 99, "\x1b[2J", `\x1b[2J`},
		{"Line", Line, 99, "é\xff\u202e", `\u00e9\xff\u202e`},
		{"Line", Line, 9, "123456789", "123456789"},
		{"Line", Line, 9, "1234567890", "123456..."},
		{"Line", Line, 9, "123456789\n", "123456..."},
		{"Line", Line, 8, repeat("\n", 4), repeat(`\n`, 4)},
		{"Line", Line, 8, repeat("\n", 5), `\n\n\...`},
		{"Tail", Tail, 9, "/bin/cat", "/bin/cat"},
		{"Tail", Tail, 9, "/usr/bin/cat", "...in/cat"},
		{"Tail", Tail, 9, "/a\nb", `/a\nb`},
		{"Quote", Quote, 4, "a\nb", `"a\nb"`},
		{"Quote", Quote, 4, "12345", `"1234"...`},
		{"Lines", Lines, 99, "a\n\tb\x1b[mé\xff", "a\n?b?[mé?"},
		{"Lines", Lines, 4, "12345", "1234"},
		{"Name", Name, 99, "/bin/a b\n$(x)é.so_1-2", "_bin_a_b___x__.so_1-2"},
		{"Name", Name, 4, "12345", "1234"},
	} {
		if got := test.f(test.text, test.limit); got != test.out {
			t.Errorf("%s(%q, %d) = %q, want %q", test.function, test.text, test.limit, got, test.out)
		}
	}
}

func FuzzSafetext(f *testing.F) {
	f.Add("plain text", 32)
	f.Add("\x1b]0;title\x07\u202e\u009b2J\x7f\n\r\x00", 10)
	f.Add(strings.Repeat("\xff/é", 20), 3)
	name := regexp.MustCompile(`^[A-Za-z0-9._-]*$`)
	f.Fuzz(func(t *testing.T, s string, limit int) {
		limit = 3 + limit&0xff
		for _, test := range []struct {
			function string
			f        func(string, int) string
		}{{"Line", Line}, {"Tail", Tail}} {
			got := test.f(s, limit)
			if !IsPrintable(got) || len(got) > limit {
				t.Errorf("%s(%q, %d) = %q: not printable or too long", test.function, s, limit, got)
			}
			if again := test.f(got, limit); again != got {
				t.Errorf("%s is not idempotent: %q becomes %q", test.function, got, again)
			}
			if IsPrintable(s) && len(s) <= limit && got != s {
				t.Errorf("%s(%q, %d) = %q: changed", test.function, s, limit, got)
			}
		}
		if got := Quote(s, limit); !IsPrintable(got) || len(got) > 4*limit+5 {
			t.Errorf("Quote(%q, %d) = %q", s, limit, got)
		}
		for _, got := range []string{strings.ReplaceAll(Readable(s), "\t", ""), Restore(Line(s, limit))} {
			if harms(got) {
				t.Errorf("%q becomes %q, want no controls and valid UTF-8", s, got)
			}
		}
		if got := Lines(s, limit); harms(strings.ReplaceAll(got, "\n", "")) || len(got) > limit {
			t.Errorf("Lines(%q, %d) = %q", s, limit, got)
		}
		if got := Name(s, limit); !name.MatchString(got) || len(got) > limit {
			t.Errorf("Name(%q, %d) = %q", s, limit, got)
		}
	})
}

func TestShortenKeepsBothEndsWithinTheLimit(t *testing.T) {
	for _, c := range []struct {
		s     string
		limit int
		want  string
	}{
		{"0123456789", 10, "0123456789"},
		{"0123456789", 9, "012...789"},
		{"0123456789", 8, "01...89"},
		{"0123456789", 3, "..."},
		{"äöüäöü", 9, "ä...ü"},
	} {
		if got := Shorten(c.s, c.limit); got != c.want {
			t.Errorf("Shorten(%q, %d) = %q, want %q", c.s, c.limit, got, c.want)
		}
	}
}

func harms(s string) bool {
	return !utf8.ValidString(s) || strings.ContainsFunc(s, func(r rune) bool { return unicode.In(r, unicode.C, unicode.Zl, unicode.Zp) })
}

func TestOnlyHarmfulCharactersStayEscaped(t *testing.T) {
	for s, want := range map[string]string{
		"計算 größe 𠮷":                 "計算 größe 𠮷",
		"\x1b[2J\u009b\xff":          `\x1b[2J\u009b\xff`,
		"a\u202eb\u200b\u00a0\u3164": `a\u202eb\u200b\u00a0\u3164`,
	} {
		if readable, restored := Readable(s), Restore(Line(s, 100)); readable != want || restored != want {
			t.Errorf("%q becomes %q by Readable and %q by Restore, want %q", s, readable, restored, want)
		}
	}
	if got, want := Line("計算", 100), `\u8a08\u7b97`; got != want {
		t.Errorf("Line returns %q, want %q, on which stored groups depend", got, want)
	}
}

func TestShortCutsBetweenCharacters(t *testing.T) {
	for s, want := range map[string]string{
		"ошибка":                 "ошибка",
		"FATAL: データベース":          "FATAL: デー...",
		"a\x1b[2J":               `a\x1b[2J`,
		strings.Repeat("é", 100): "éééééé...",
	} {
		if got := Short(s, 16); got != want {
			t.Errorf("Short(%q, 16) = %q, want %q", s, got, want)
		}
	}
}
