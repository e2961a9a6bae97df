// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"regexp"
	"slices"
	"strings"
)

// maxPrefix limits the bytes of a prefix in which a time or a level is searched.
const maxPrefix = 128

var (
	// clock matches the part of a timestamp that can change during a trace.
	clock = regexp.MustCompile(`\d\d:\d\d:\d\d|\d+\.\d{3,}`)
	// loggerPrefix matches what a logger writes before a message.
	loggerPrefix = regexp.MustCompile(`(?i)\d\d:\d\d:\d\d|error|warn|info|debug|fatal|critical|recover|caught|["'=]$`)
)

// prefixed is a trace that begins after other text. That text is a prefix that a wrapper adds to
// each line, or an unfinished line such as a progress bar.
type prefixed struct {
	candidate
	// before and after are the parts of the text around its time. after is empty without a time.
	before, after string
	// repeated is true if another line has had the prefix.
	repeated bool
	// unfinished is true if the trace can continue without the prefix.
	unfinished bool
}

// add reports whether a line belongs to the trace. plain is true if it belongs to a fatal trace
// without a prefix.
func (p *prefixed) add(r *runtime, line string, plain bool) bool {
	if p.isOpen() {
		text, hasPrefix := p.cut(line)
		switch {
		case hasPrefix:
			first := !p.repeated
			p.repeated = true
			p.unfinished = false
			return p.candidate.add(r, text) || first
		case plain && !p.repeated:
			p.parser = nil
		case !p.unfinished:
			p.gap++
		case p.candidate.add(r, line):
			return true
		}
	}
	return p.begin(r, line) && p.unfinished && !plain
}

// begin replaces the trace if another one begins within a line, and reports whether it does.
func (p *prefixed) begin(r *runtime, line string) bool {
	tried := 0 // one word can contain several of the texts
	for kind, texts := range [][]string{r.starts, r.words} {
		inWord := kind == 1
		for _, text := range texts {
			i := strings.Index(line, text)
			if i > 0 && inWord {
				i = strings.LastIndexAny(line[:i], " \t\r") + 1
			}
			if i <= 0 || i == tried {
				continue
			}
			tried = i
			var c candidate
			if strings.Trim(line[:i], " \t|+") == "" || !c.add(r, line[i:]) { // indented traces are quoted
				continue
			}
			ordinary := inWord || text[0] >= 'a' || c.fatal
			*p = prefixed{candidate: c, before: line[:i], unfinished: isUnfinished(line[:i], ordinary)}
			if at := clock.FindStringIndex(line[:min(i, maxPrefix)]); at != nil {
				p.before = line[:at[0]]
				p.after = skipTime(line[at[0]:i])
			}
			return true
		}
	}
	return false
}

// cut returns a line without the prefix, and whether it has that.
func (p *prefixed) cut(line string) (string, bool) {
	text, ok := strings.CutPrefix(line, p.before)
	if ok && p.after != "" {
		rest := skipTime(text)
		return strings.TrimPrefix(rest, p.after), rest != text && strings.HasPrefix(rest, p.after)
	}
	return text, ok && p.before != ""
}

func skipTime(text string) string { return strings.TrimLeft(text, "0123456789:.,") }

// isUnfinished reports whether the text before a trace is unrelated to it. Otherwise, the program
// has logged an error that it has handled. ordinary is true if the beginning of the trace can also
// be a part of a sentence.
func isUnfinished(text string, ordinary bool) bool {
	trimmed := strings.TrimRight(text, " ")
	isProgress := slices.ContainsFunc([]string{"..", "…", "%"}, func(end string) bool { return strings.HasSuffix(trimmed, end) })
	switch {
	case isProgress, strings.Contains(text, "\r"):
		return true
	case ordinary && trimmed != text, strings.HasSuffix(trimmed, ":"):
		return false
	}
	return !loggerPrefix.MatchString(text[max(len(text)-maxPrefix, 0):])
}
