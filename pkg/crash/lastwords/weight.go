// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"regexp"
	"slices"
	"strings"
)

var (
	complaints = newPhrases(`errors|fatal|panic|panicked|unable|invalid|unknown|unrecognized|unsupported|unexpected,
		denied|missing|must|failed|failure|aborted|aborting|illegal|bad|refusing|undefined|malformed, no such,
		can|could|did|do|does|should|is|was|wo not, not found|set|allowed|supported, is required, giving up`)
	// tolerated matches the errors that a program survives, and counters without errors.
	tolerated = newPhrases(`retrying|ignoring|ignored|continuing|skipping|deprecated, will retry, falling back,
		using default|defaults, 0|no failed|errors, not delete|remove * no such file, setlocale, open env no such file,
		to flush|export|upload traces|spans|metrics`)
	hints  = newPhrases(`--help, for help|usage, for more information|details, hint, run with, complete log`)
	ending = newPhrases(`shutdown|closing|closed|stopping|stopped|exit|exiting|exited|terminating|terminated|aborting,
		cleaning|removing|releasing|flushing|draining|bye|goodbye|done|reason, shut|shutting down, giving up`)

	usage   = regexp.MustCompile(`^\s*(?i:usage|use)( of \S+)?:`)
	request = regexp.MustCompile(`(GET|POST|PUT|DELETE|HEAD|PATCH) +"?/\S*( HTTP/[\d.]+)?"? \d{3}\b`)
	clock   = regexp.MustCompile(`:\d\d:\d\d`)
)

// The weights rank the errors. Those of the level and of the class are added.
const (
	// weak is a warning. It says why only if the program has nothing better to say.
	weak = 1
	// handled is an exception after which the program went on.
	handled                    = 2
	errorWeight, fatalWeight   = 3, 4
	vagueWeight, preciseWeight = 6, 12
)

// weight returns 0 for a line that is no error. A known cause outweighs any level.
func (m *message) weight() (weight int) {
	complains := m.level >= errorLevel || complaints.in(m.words) || slices.ContainsFunc(m.words, isException)
	switch {
	case m.class == "" && !complains, m.class == "" && m.indented(), m.class == "" && m.level == infoLevel:
		return 0
	case m.level == infoLevel, m.level == warningLevel, m.level != fatalLevel && tolerated.in(m.words):
		return weak
	case m.class.precise():
		weight = preciseWeight
	case m.class != "":
		weight = vagueWeight
	}
	if m.level == fatalLevel {
		return weight + fatalWeight
	}
	if complains {
		return weight + errorWeight
	}
	return weight
}

// continues reports whether the line can be a further one of another message.
func (m *message) continues(first *message) bool {
	return m.level == noLevel && m.time.Sub(first.time) < sameWrite && !clock.MatchString(m.header())
}

func (m *message) isRequest() bool {
	return m.level < errorLevel && strings.Contains(m.shown, "/") && request.MatchString(m.shown)
}
