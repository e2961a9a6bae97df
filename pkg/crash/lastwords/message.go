// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// maxMessage limits the bytes of a message that are examined, and maxHeader those with its level.
const maxMessage, maxHeader = 1 << 10, 100

type level int

const (
	noLevel level = iota
	infoLevel
	warningLevel
	errorLevel
	fatalLevel
)

// levelNames includes the letters of klog and MongoDB, and the numbers of pino and bunyan. It lacks
// LOG, which PostgreSQL also uses for errors.
var levelNames = [...]phrases{
	infoLevel:    newPhrases("trace|debug|dbg|info|inf|information|note|notice|d|i|10|20|30"),
	warningLevel: newPhrases("warning|warn|wrn|w|40"),
	errorLevel:   newPhrases("error|err|eror|severe|fail|e|50"),
	fatalLevel:   newPhrases("fatal|ftl|emerg|panic|crit|critical|alert|f|60"),
}

var (
	// levelPlace matches a word at a place where loggers write the level.
	levelPlace = regexp.MustCompile(`^([FEWI])\d{4,8} |\b([EWID])! |(?:level|lvl)="?(\w+)` +
		`|[\[<:\t]([A-Za-z]{3,8}) ?[\]>\t]` +
		`|^ ?([A-Za-z]{3,8})(?::| +-)|(?:^|[ \[|])([A-Z]{3,8})\b`)
	// frame matches the lines of stack traces that have no message, and the commands of "sh -x".
	frame = regexp.MustCompile(`^(\s+(at |from |File "|raise |throw |\.\.\. \d+ |\S+:\d+( \+0x.*)?$)|#\d+ |\++ |│` +
		`|Traceback |[Ss]tack (back)?trace:|goroutine \d+|created by |During handling|The above exception|Node\.js v` +
		`|([\w./*()\[\]-]+\.[\w*()]+|panic)\(.*\)$)`)
)

// message is a line without the format of its logger.
type message struct {
	line
	// shown is the text for users. It keeps its indent.
	shown string
	words []string
	level level
	class Class
}

// messages returns the lines that are neither empty nor frames.
func messages(lines []line) (all []*message) {
	for _, l := range lines {
		m := &message{line: l}
		m.readText()
		if !l.empty() && !frame.MatchString(m.shown) {
			m.readLevel()
			m.words = wordsOf(m.shown)
			m.class = classOf(m.shown, m.words)
			all = append(all, m)
		}
	}
	return all
}

func (m *message) readText() {
	content := bytes.TrimRight(m.content, " \t\r")
	content = content[bytes.LastIndexByte(content, '\r')+1:] // after a progress bar
	m.shown = string(content)
	var fields map[string]any
	if bytes.HasPrefix(content, []byte("{")) && json.Unmarshal(content, &fields) == nil {
		for _, key := range []string{"level", "severity", "levelname", "log.level", "LogLevel", "@level", "lvl", "s"} {
			m.level = cmp.Or(m.level, levelOf(fmt.Sprint(fields[key])))
		}
		m.shown = cmp.Or(strings.Join(appendTexts(nil, fields, 2), ": "), m.shown)
	}
	m.shown = shorten(m.shown, maxMessage)
	if strings.Contains(m.shown, "\x1b") {
		m.shown = Invisible.ReplaceAllString(m.shown, "")
	}
}

// appendTexts appends the message and the errors in a line of JSON, without their stacks.
func appendTexts(texts []string, fields map[string]any, depth int) []string {
	for _, key := range []string{"msg", "message", "Message", "@message", "event", "attr", "fields", "err", "error",
		"errmsg", "error.message", "reason", "cause", "exception", "Exception", "exc_info", "stack_trace"} {
		if inner, ok := fields[key].(map[string]any); ok && depth > 0 {
			texts = appendTexts(texts, inner, depth-1)
		}
		text, _ := fields[key].(string)
		if text = strings.TrimSpace(text); strings.HasPrefix(text, "Traceback ") { // Python names the error last
			text = text[strings.LastIndexByte(text, '\n')+1:]
		}
		if text, _, _ = strings.Cut(text, "\n"); text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}

func (m *message) readLevel() {
	if m.namesException() {
		m.level = cmp.Or(m.level, errorLevel) // its message can quote the level of a server
	}
	for _, groups := range levelPlace.FindAllStringSubmatch(m.header(), 4) {
		m.level = cmp.Or(m.level, levelOf(strings.Join(groups[1:], "")))
	}
}

// namesException reports whether the line begins with the type of an exception.
func (m *message) namesException() bool {
	first, _, _ := strings.Cut(strings.ToLower(m.header()), ": ")
	return first != "error" && !strings.Contains(first, " ") && isException(first)
}

func levelOf(name string) level {
	words := []string{strings.ToLower(name)}
	return max(noLevel, level(slices.IndexFunc(levelNames[:], func(p phrases) bool { return p.in(words) })))
}

func (m *message) header() string { return m.shown[:min(len(m.shown), maxHeader)] }

func (m *message) indented() bool {
	return m.level == noLevel && strings.IndexAny(m.shown, " \t") == 0
}

// shorten removes the middle of a long text, because a chain of errors has its cause at the end.
func shorten(text string, size int) string {
	if len(text) <= size {
		return text
	}
	return strings.ToValidUTF8(text[:size/2]+"..."+text[len(text)-size/2:], "")
}
