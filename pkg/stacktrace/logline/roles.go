// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logline

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Role is what a line means. A line can have several roles.
type Role int

// The heading of a stack trace is the text before it.
const (
	// Frame is a line of a stack trace that has no message, or a command that "sh -x" prints.
	Frame Role = iota
	// Request is a line of an access log, and Routine another report of ordinary work.
	Request
	Routine
	// Usage begins the help of a program, and Hint says where to learn more.
	Usage
	Hint

	// Complaint has the words of an error. A Demand says what must be, which a banner also does.
	Complaint
	Demand
	// Step only says which step has failed, and leaves the reason to another line.
	Step
	// NoStart is about the start of the program, and has no reason after a colon.
	NoStart
	// Tolerated is an error that the program survives, or a counter without errors.
	Tolerated
	// Abort is an error after which a program or its runtime raises a signal.
	Abort

	// Closing is a line of an orderly end. Conclusion can be one, but also ordinary work.
	Closing
	Conclusion
	// OwnReason says that a Closing line has another reason than the stack trace before it.
	OwnReason
	// Aftermath is a line of a supervisor or a package manager after an error.
	Aftermath
	// GivesUp ends the program after a stack trace, without another reason.
	GivesUp
	// ChildCrashed is the line in which a shell or a supervisor reports the crash of its child.
	ChildCrashed

	// Survived is the heading of an error that ends only a request, a thread or an attempt.
	Survived
	// Continues is the heading of an error after which the program says that it continues.
	Continues
	// Final is the heading of an error that ends the program.
	Final
	// Consequence can follow from an earlier error.
	Consequence
)

// roles defines the roles. A line has a role if it matches one field of the row. Phrases are whole
// words, and parts are any text of the line in lower case. Both are much faster than a pattern, and
// the tenants of a node share its time. Add no phrases for single programs.
var roles = [...]struct {
	phrases Phrases
	parts   []string
	pattern *regexp.Regexp
}{
	Frame: {pattern: regexp.MustCompile(`^(\s+(at |from |File "|raise |throw |\.\.\. \d+ |\S+:\d+( \+0x.*)?$)|#\d+ |\++ |│` +
		`|Traceback |[Ss]tack (back)?trace:|goroutine \d+|created by |During handling|The above exception|Node\.js v` +
		`|ImportError: lazy import of ` +
		`|\s*--- End of .*stack trace|\w{2,6} +0x[\da-f]+$|([\w./*()\[\]-]+\.[\w*()]+|panic)\(.*\)$)`)},
	Request: {pattern: regexp.MustCompile(`(GET|POST|PUT|DELETE|HEAD|PATCH) +"?/\S*( HTTP/[\d.]+)?"? \d{3}\b`)},
	Routine: {pattern: regexp.MustCompile(`\b(GET|POST|HEAD) /|\b(Info|Debug):| OK$`)},
	Usage:   {pattern: regexp.MustCompile(`^\s*(?i:usage|use)( of \S+)?:`)},
	Hint:    {phrases: NewPhrases(`--help, for help|usage, for more information|details, hint, run with, complete log`)},

	Complaint: {phrases: NewPhrases(`errors|fatal|panic|panicked|unable|invalid|unknown|unrecognized|unsupported,
		unexpected|denied|missing|failed|failure|abort|aborted|aborting|illegal|bad|refusing|undefined|malformed,
		corrupt|corrupted, no such, can|could|did|do|does|should|is|was|wo not, not found|set|allowed|supported,
		is required, giving up`)},
	Demand: {phrases: NewPhrases(`must`)},
	Step: {phrases: NewPhrases(`start|startup|starting|boot|init|initialize|initialization|connect|connection|config,
		configuration|attempts|retries|command|npm`)},
	NoStart: {pattern: regexp.MustCompile(`(?i)\bstart(ing|up)?\b[^:]*$`)},
	Tolerated: {phrases: NewPhrases(`retrying|ignoring|ignored|continuing|skipping|deprecated, will retry, falling back,
		using default|defaults, 0|no failed|errors, not delete|remove * no such file, setlocale, open env no such file,
		to flush|export|upload traces|spans|metrics`)},
	// Each part has a character that the names of functions lack, so that frames do not match.
	Abort: {pattern: regexp.MustCompile(`^F\d{4,8} \d\d:`), parts: []string{
		// levels of loggers, and the errors of Go, Node.js, Java, Python, PHP and PostgreSQL
		"fatal:", "fatal error", "fatal python error", " fatal ", "[fatal]", `:"fatal"`, `: "fatal"`, "=fatal ",
		"panic:", " panic ", "[panic]", `:"panic"`, "=panic ", "panicked at", "[signal sig", "[bug]", " bug: ",
		// assertions; Redis prints the condition and the panic on lines of their own
		"assertion ", "assertion:", "assert failed", "check failed", "' is not true", "guru meditation", "internal error:",
		// exceptions
		"terminate called", "terminating due to", "what():", "unhandled exception", "uncaught exception", "pure virtual method",
		// memory
		"stack overflow", "overflowed its stack", "stack exceeds", "out of memory", "outofmemoryerror", "memory allocation of",
		// checks of glibc, and sanitizers
		"free(): ", "alloc(): ", "double free", "corrupted size", "corrupted double-linked", "invalid pointer", " detected ***", "sanitizer: ",
		// handlers of signals
		"crashed by signal", "segmentation fault", "fatal signal", "sigabrt: ", "sigsegv: ", "about to kill the process",
		// the thread for which the watchdog of HAProxy ends the process
		" stuck=1 ",
	}},

	Closing: {
		parts: []string{"shutdown", "shutting down", "closing", "stopping", "stopped", "exiting"},
		phrases: NewPhrases(`closed|exit|exited|terminating|terminated|cleaning|releasing|flushing|draining|bye|goodbye,
			shut down`),
	},
	Conclusion: {phrases: NewPhrases(`aborting|removing|done|reason, giving up`)},
	OwnReason:  {parts: []string{"error", "fatal", "fail", "cannot", "missing", "lost", "signal", "sigterm"}},
	Aftermath: {parts: []string{"worker (pid:", "worker with pid", "shutting down: master", "npm err", "npm notice",
		"command failed with exit code", "yarnpkg.com",
		"[sql: ", "[parameters: ", "(background on this error"}}, // SQLAlchemy appends these to a message
	GivesUp: {parts: []string{"worker exiting", "failed to boot", "startup failed. exiting", "no app loaded"}},
	ChildCrashed: {parts: []string{"core dumped", "died signal=", "exited on signal", "terminated by signal",
		"killed by signal", "exit signal", "was sent sig"}},

	Survived: {parts: []string{"warn", "debug", "retry", "ignor", "in thread", "never retrieved", "handling request",
		"exception on /", "in asgi application", "internal server error", "servlet.service()", "non-fatal",
		"non-critical"}},
	Continues: {parts: []string{"will retry", "retrying", "continuing", "ignoring"}},
	Final: {parts: []string{"fatal", "critical", "run failed", "startup failed", "failed to start", "cannot start",
		"terminated unexpectedly", "exception in worker process"}},
	Consequence: {parts: []string{"error", "exception", "traceback", "fatal", "critical", "fail"}},
}

// Is reports whether the line has one of the roles.
func (m *Message) Is(wanted ...Role) bool {
	return slices.ContainsFunc(wanted, func(r Role) bool {
		row := &roles[r]
		return slices.ContainsFunc(row.parts, m.Mentions) || row.phrases != nil && row.phrases.In(m.Words()) ||
			row.pattern != nil && row.pattern.MatchString(m.Text)
	})
}

// Mentions reports whether the line contains a text in any case. The text must be in lower case.
// Its spaces also match tabs, and the beginning of the line.
func (m *Message) Mentions(text string) bool {
	if m.lower == "" {
		m.lower = " " + strings.ToLower(strings.ReplaceAll(m.Text, "\t", " "))
	}
	return strings.Contains(m.lower, text)
}

// Words returns the words of the line in lower case. A path or a name such as error_log is one
// word, so it matches no phrase. An exception loses its package, and "can't" becomes "can not".
func (m *Message) Words() []string {
	if m.words != nil {
		return m.words
	}
	separates := func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("/._-'", c)
	}
	words := []string{}
	for word := range strings.FieldsFuncSeq(strings.ToLower(Shorten(m.Text, MaxMessage+len("..."))), separates) {
		switch word = strings.Trim(word, ".'"); {
		case word == "cannot", word == "can't":
			words = append(words, "can", "not")
		case strings.HasSuffix(word, "n't"):
			words = append(words, strings.TrimSuffix(word, "n't"), "not")
		case isException(word):
			words = append(words, word[strings.LastIndexByte(word, '.')+1:])
		case word != "":
			words = append(words, word)
		}
	}
	m.words = words
	return words
}

func isException(word string) bool {
	named := strings.HasSuffix(word, "error") || strings.HasSuffix(word, "exception")
	return named && !strings.ContainsAny(word[strings.LastIndexByte(word, '.')+1:], "/_-")
}

// maxGap is the number of words for which a star in a phrase can stand.
const maxGap = 8

// Phrases is a set of word sequences by their first word. A search takes one lookup for each word
// of a line.
type Phrases map[string][][]string

// NewPhrases parses a list with commas. "a|b" is one of two words, and "*" is a gap.
func NewPhrases(list string) Phrases {
	p := Phrases{}
	for phrase := range strings.SplitSeq(list, ",") {
		words := strings.Fields(phrase)
		for first := range strings.SplitSeq(words[0], "|") {
			p[first] = append(p[first], words[1:])
		}
	}
	return p
}

// In reports whether the words of a line contain one of the phrases.
func (p Phrases) In(words []string) bool {
	for i, word := range words {
		if slices.ContainsFunc(p[word], func(rest []string) bool { return begins(words[i+1:], rest) }) {
			return true
		}
	}
	return false
}

func begins(words, phrase []string) bool {
	if len(phrase) == 0 || len(words) == 0 {
		return len(phrase) == 0
	}
	for gap := 0; phrase[0] == "*" && gap <= min(maxGap, len(words)); gap++ {
		if begins(words[gap:], phrase[1:]) {
			return true
		}
	}
	for word := range strings.SplitSeq(phrase[0], "|") {
		if word == words[0] {
			return begins(words[1:], phrase[1:])
		}
	}
	return false
}
