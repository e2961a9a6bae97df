// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package safetext makes text from untrusted sources safe for terminals, logs and file names.
// Untrusted are the names that processes and tenants choose, files in buckets and on nodes, and the
// responses of servers. A limit is a number of bytes, and must be at least 3.
//
// Line, Tail, Quote, Name and Fields return printable ASCII. Records contain their results, and the
// groups of crashes depend on them, so they cannot change. Readable, Restore, Display and Lines
// are for people, and keep the letters of all languages.
package safetext

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ellipsis marks the place where a text was cut.
const ellipsis = "..."

// IsPrintable reports whether s consists of printable ASCII: the bytes from space to tilde.
func IsPrintable(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

// Line returns s as one line of at most limit bytes. It returns printable ASCII within the limit
// unchanged, escapes anything else as Go strings do, and ends with "..." if it has cut the text.
// Line(Line(s, n), n) equals Line(s, n).
func Line(s string, limit int) string {
	long := len(s) > limit
	s = escape(s[:min(len(s), limit)])
	if long || len(s) > limit {
		return s[:limit-len(ellipsis)] + ellipsis
	}
	return s
}

// Tail is like Line, but cuts the beginning of a long text. It is meant for paths.
func Tail(s string, limit int) string {
	return tail(escape(tail(s, limit)), limit)
}

func tail(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return ellipsis + s[len(s)-limit+len(ellipsis):]
}

// escape returns s without the quotes of a Go string, or s itself if it is printable.
func escape(s string) string {
	if IsPrintable(s) {
		return s
	}
	quoted := strconv.QuoteToASCII(s)
	return quoted[1 : len(quoted)-1]
}

// Quote returns the first limit bytes of s as a quoted Go string, followed by "..." if there are
// more. The escapes count beyond the limit: the result has at most 4*limit+5 bytes.
func Quote(s string, limit int) string {
	if len(s) > limit {
		return strconv.QuoteToASCII(s[:limit]) + ellipsis
	}
	return strconv.QuoteToASCII(s)
}

// plainWord matches the words that have no meaning to a shell.
var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// ShellWord returns s as one word for a POSIX shell. It escapes nothing for a terminal.
func ShellWord(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// isVisible reports whether a terminal shows a character as itself. That excludes controls, marks
// that change the direction, spaces other than ASCII's, and characters without a shape.
func isVisible(r rune) bool {
	const blankBraille, textStyle, emojiStyle = '\u2800', '\ufe0e', '\ufe0f'
	if r < utf8.RuneSelf || r == textStyle || r == emojiStyle {
		return unicode.IsPrint(r)
	}
	return unicode.IsPrint(r) && r != utf8.RuneError && r != blankBraille &&
		!unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

// Readable escapes only the characters of s that can harm or mislead a terminal, and bytes that are
// not UTF-8. It keeps tabs, and does not limit the length.
func Readable(s string) string {
	var b strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if r == '\t' || isVisible(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(escape(s[:size]))
		}
		s = s[size:]
	}
	return b.String()
}

// escaped matches an escaped backslash, or an escaped character.
var escaped = regexp.MustCompile(`\\(\\|u[\da-f]{4}|U[\da-f]{8})`)

// Restore returns a result of Line or Tail with the visible characters that those have escaped.
func Restore(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	return escaped.ReplaceAllStringFunc(s, func(match string) string {
		if r, _, _, err := strconv.UnquoteChar(match, 0); err == nil && r >= utf8.RuneSelf && isVisible(r) {
			return string(r)
		}
		return match
	})
}

// Display is like Readable, for a text that can contain results of Line or Tail. It restores their
// visible characters.
func Display(s string) string { return Restore(Readable(s)) }

// Short is like Line, but keeps the visible characters, and does not cut inside one.
func Short(s string, limit int) string {
	s = Restore(Line(s, 6*limit)) // the escape of a visible character has at most 3 times its bytes
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit-len(ellipsis)], "") + ellipsis
}

// Shorten replaces the middle of a text that exceeds the limit by "...", because a chain of errors
// has its cause at the end. It escapes nothing, and a shortened text is valid UTF-8.
func Shorten(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	half := (limit - len(ellipsis)) / 2
	return strings.ToValidUTF8(s[:half]+ellipsis+s[len(s)-half:], "")
}

// Lines returns the first limit bytes of s, with a question mark for each character that is neither
// visible nor a newline. It adds no escapes, so that JSON and YAML keep their syntax.
func Lines(s string, limit int) string {
	return strings.Map(func(r rune) rune {
		if r != '\n' && !isVisible(r) {
			return '?'
		}
		return r
	}, s[:min(len(s), limit)])
}

// FileName is like Name, without dots and dashes at the beginning. It returns fallback if nothing
// remains.
func FileName(s string, limit int, fallback string) string {
	if s = strings.TrimLeft(Name(s, limit), ".-"); s != "" {
		return s
	}
	return fallback
}

// Name returns the first limit bytes of s, with an underscore for each character that is not an
// ASCII letter, a digit, a dot, an underscore or a dash. The result has no meaning to a shell. It
// can be empty, "." or "..", or begin with a dash: a caller that needs a file name uses FileName.
func Name(s string, limit int) string {
	return strings.Map(func(r rune) rune {
		switch {
		case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9', r == '.', r == '_', r == '-':
			return r
		}
		return '_'
	}, s[:min(len(s), limit)])
}
