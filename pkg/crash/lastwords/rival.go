// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"slices"
	"strings"
	"unicode"
)

// general matches the errors that only say which step has failed, and leave the reason to another.
var general = newPhrases(`start|startup|starting|boot|init|initialize|initialization|connect|connection|config,
	configuration|attempts|retries|command|npm`)

// rivals reports whether an error without a class can be the cause of an exit instead of the best
// one. An entrypoint script often prints a harmless error just before the program fails.
func (m *message) rivals(best *message) bool {
	graver := m.level == fatalLevel && best.level == errorLevel
	later := m.index > best.index && m.level >= max(errorLevel, best.level)
	ownReason := m.class == "" && !general.in(m.words) && !ending.in(m.words) && !hints.in(m.words)
	outranks := graver || later
	return ownReason && outranks && !m.sharesSubject(best)
}

// sharesSubject reports whether two lines contain the same name, as a cause and its consequence do.
func (m *message) sharesSubject(other *message) bool {
	const shortest = 4
	return slices.ContainsFunc(m.words, func(word string) bool {
		isName := len(word) >= shortest && strings.IndexFunc(word, unicode.IsDigit) != 0
		return isName && slices.Contains(other.words, word) && levelOf(word) == noLevel && !complaints.in([]string{word})
	})
}
