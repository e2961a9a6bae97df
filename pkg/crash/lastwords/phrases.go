// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"slices"
	"strings"
	"unicode"
)

// maxGap is the number of words for which a star in a phrase can stand.
const maxGap = 8

// phrases is a set of word sequences by their first word. A search takes one lookup for each word
// of a line. Regular expressions are much slower, and the tenants of a node share its time.
type phrases map[string][][]string

// newPhrases parses a list with commas. "a|b" is one of two words, and "*" is a gap.
func newPhrases(list string) phrases {
	p := phrases{}
	for phrase := range strings.SplitSeq(list, ",") {
		words := strings.Fields(phrase)
		for first := range strings.SplitSeq(words[0], "|") {
			p[first] = append(p[first], words[1:])
		}
	}
	return p
}

// in reports whether the words of a line contain one of the phrases.
func (p phrases) in(words []string) bool {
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

// wordsOf returns the words of a text in lower case. A path or a name such as error_log is one
// word, so it matches no phrase. An exception loses its package, and "can't" becomes "can not".
func wordsOf(text string) (words []string) {
	separates := func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("/._-'", c)
	}
	for word := range strings.FieldsFuncSeq(strings.ToLower(text), separates) {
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
	return words
}

func isException(word string) bool {
	named := strings.HasSuffix(word, "error") || strings.HasSuffix(word, "exception")
	return named && !strings.ContainsAny(word[strings.LastIndexByte(word, '.')+1:], "/_-")
}
