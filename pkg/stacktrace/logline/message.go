// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logline

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// MaxMessage limits the bytes of a message that are examined.
	MaxMessage = 1 << 10
	// maxHeader limits the bytes in which its level is searched.
	maxHeader = 100
	// maxDepth limits the nesting of the fields of JSON that are read.
	maxDepth = 2
)

// Level is the severity of a line.
type Level int

// NoLevel is the level of plain output. Info includes all lower levels.
const (
	NoLevel Level = iota
	Info
	Warning
	Error
	Fatal
)

// levelNames includes the letters of klog and MongoDB, and the numbers of pino and bunyan. It lacks
// LOG, which PostgreSQL also uses for errors.
var levelNames = [...][]string{
	Info:    strings.Fields("info trace debug dbg inf information note notice d i 10 20 30"),
	Warning: strings.Fields("warning warn wrn w 40"),
	Error:   strings.Fields("error err eror severe fail e 50"),
	Fatal:   strings.Fields("fatal ftl emerg panic crit critical alert f 60"),
}

// levelPlace matches a word at a place where loggers write the level.
var levelPlace = regexp.MustCompile(`^([FEWI])\d{4,8} |\b([EWID])! |(?:level|lvl)="?(\w+)` +
	`|[\[<:\t]([A-Za-z]{3,8}) ?[\]>\t]` +
	`|^ ?([A-Za-z]{3,8})(?::| +-)|(?:^|[ \[|])([A-Z]{3,8})\b`)

// LevelOf returns the level that a word names, or NoLevel.
func LevelOf(word string) Level {
	word = strings.ToLower(word)
	named := func(names []string) bool { return slices.Contains(names, word) }
	return max(NoLevel, Level(slices.IndexFunc(levelNames[:], named)))
}

// These are the keys of structured lines.
var (
	levelKeys = []string{"level", "severity", "levelname", "log.level", "LogLevel", "@level", "lvl", "s"}
	// textKeys have the message and the errors, or objects that contain them.
	textKeys = []string{"msg", "message", "Message", "@message", "event", "attr", "fields", "err", "error",
		"errmsg", "error.message", "reason", "cause", "exception", "Exception", "exc_info", "stack_trace"}
	// noiseKeys say when and where a line was written, and not what happened. They are lower case.
	noiseKeys = strings.Fields(`time ts t timestamp @timestamp asctime pid hostname v @version ecs.version caller
		stack stacktrace stack_trace exc_info errorverbose trace_id traceid span_id spanid`)
	// textField matches the message and the error in the format logfmt.
	textField = regexp.MustCompile(`(?:^| )(?:msg|message|err|error)=("(?:[^"\\]|\\.)*"?|\S+)`)
	logfmt    = regexp.MustCompile(`^[\w.]+=\S.* [\w.]+=`)
)

// Message is a line without the format of its logger. It is not safe for concurrent use.
type Message struct {
	Line
	// Text keeps its indent. Of a line of JSON, it has one line of the message and of each error.
	// It alone determines the level, the roles and the class.
	Text  string
	Level Level
	// json is the object of a line of JSON, and values are its message and its errors.
	json   []byte
	values []string
	lower  string
	words  []string
}

// Plain returns the message of a text without a time and a level, to ask for its roles.
func Plain(text string) *Message { return &Message{Text: text} }

// Read returns the message of a line.
func Read(l Line) *Message {
	content := bytes.TrimRight(l.Content, " \t\r")
	content = content[bytes.LastIndexByte(content, '\r')+1:] // after a progress bar
	m := &Message{Line: l, Text: string(content)}
	var fields map[string]any
	if bytes.HasPrefix(content, []byte("{")) && json.Unmarshal(content, &fields) == nil {
		m.json = content
		for _, key := range levelKeys {
			m.Level = cmp.Or(m.Level, LevelOf(fmt.Sprint(fields[key])))
		}
		m.values = appendTexts(nil, fields, maxDepth)
		m.Text = cmp.Or(mainLines(m.values), m.Text)
	}
	m.Text = WithoutColors(Shorten(m.Text, MaxMessage))
	if m.Is(Frame) {
		return m
	}
	if m.NamesException() {
		m.Level = cmp.Or(m.Level, Error) // its message can quote the level of a server
	}
	for _, groups := range levelPlace.FindAllStringSubmatch(m.Header(), 4) {
		m.Level = cmp.Or(m.Level, LevelOf(strings.Join(groups[1:], "")))
	}
	return m
}

// Messages returns the messages of the lines that are neither empty nor frames.
func Messages(lines []Line) (all []*Message) {
	for _, l := range lines {
		if m := Read(l); !l.Empty() && !m.Is(Frame) {
			all = append(all, m)
		}
	}
	return all
}

// appendTexts appends the message and the errors in a line of JSON.
func appendTexts(texts []string, fields map[string]any, depth int) []string {
	for _, key := range textKeys {
		if inner, ok := fields[key].(map[string]any); ok && depth > 0 {
			texts = appendTexts(texts, described(inner), depth-1)
		}
		text, _ := fields[key].(string)
		if text = strings.TrimSpace(text); text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

// described returns an error, or the first one in its list of errors if its own message is empty.
func described(err map[string]any) map[string]any {
	if message, ok := err["message"].(string); !ok || message != "" {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(err)) {
		if list, _ := err[key].([]any); len(list) > 0 {
			if first, ok := list[0].(map[string]any); ok {
				return first
			}
		}
	}
	return err
}

// First returns Text without its indent, and within MaxLine.
func (m *Message) First() string { return Shorten(strings.TrimSpace(m.Text), MaxLine) }

// Short returns the message for users, on one line and within MaxLine. Of a line of JSON, the
// further lines of the message and the errors follow First, up to their first frame.
func (m *Message) Short() string { return withOtherLines(m.First(), m.values) }

// IsQuotedAs reports whether a stored text stands for this message. Older nodes store only First.
func (m *Message) IsQuotedAs(text string) bool { return text == m.First() || text == m.Short() }

// Full returns the line for users, with its indent. Of a line of JSON, it returns the level, Short,
// and the other fields as key=value, except for those in noiseKeys.
func (m *Message) Full() string {
	var fields map[string]any
	decoder := json.NewDecoder(bytes.NewReader(m.json))
	decoder.UseNumber() // a float would round an ID
	if decoder.Decode(&fields) != nil || len(m.values) == 0 {
		return Shorten(m.Text, MaxLine)
	}
	var parts []string
	for _, key := range levelKeys {
		if name, ok := fields[key]; ok && parts == nil && LevelOf(fmt.Sprint(name)) != NoLevel {
			word, isWord := name.(string)
			if !isWord || len(word) < len("err") {
				word = levelNames[m.Level][0]
			}
			parts = []string{strings.ToUpper(word)}
			delete(fields, key)
		}
	}
	parts = append(parts, m.Short())
	if others := m.appendFields(nil, "", fields, maxDepth); others != nil {
		parts = append(parts, Shorten(strings.Join(others, " "), MaxLine))
	}
	return strings.Join(parts, " ")
}

// appendFields appends the fields that are neither noise nor a part of Short.
func (m *Message) appendFields(all []string, prefix string, fields map[string]any, depth int) []string {
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		value := fields[key]
		if list, _ := value.([]any); len(list) > 0 {
			if first, ok := list[0].(map[string]any); ok { // the others are usually alike
				value = first
			}
		}
		name := Shorten(prefix+strings.ReplaceAll(key, "\n", " "), maxHeader)
		inner, nested := value.(map[string]any)
		text, isText := value.(string)
		switch {
		case slices.Contains(noiseKeys, strings.ToLower(key)), value == nil, isText && text == "":
		case nested && depth > 0:
			all = m.appendFields(all, name+".", inner, depth-1)
		case !isText:
			encoded, _ := json.Marshal(value) // it has just been decoded
			all = append(all, name+"="+string(encoded))
		case slices.Contains(textKeys, key) && m.shows(strings.TrimSpace(text)):
		case strings.ContainsAny(text, " \"\n"):
			all = append(all, name+"="+strconv.Quote(text))
		default:
			all = append(all, name+"="+text)
		}
	}
	return all
}

// shows reports whether Short contains a value, or marks what it omits of it.
func (m *Message) shows(value string) bool {
	isOwn := slices.Contains(m.values, value) && !isTraceback(value)
	return isOwn || strings.Contains(m.Text, value)
}

// Brief returns only the message and the error of a structured text, which can be a result of Short
// or Head. It returns "" if the text has neither, and other texts as they are.
func Brief(text string) string {
	if strings.HasPrefix(text, `{"`) {
		text = Read(Line{Content: []byte(text)}).Short()
		if strings.HasPrefix(text, `{"`) {
			return ""
		}
	}
	if !logfmt.MatchString(FirstLine(text)) {
		return text
	}
	var parts []string
	for _, field := range textField.FindAllStringSubmatch(text, -1) {
		value, err := strconv.Unquote(field[1])
		if err != nil {
			value = strings.TrimPrefix(field[1], `"`)
		}
		parts = append(parts, strings.TrimSpace(value))
	}
	return withOtherLines(mainLines(parts), parts)
}

// Header returns the beginning of Text, where loggers write the time and the level.
func (m *Message) Header() string { return m.Text[:min(len(m.Text), maxHeader)] }

// Indented reports whether the line begins with a space, and has no level.
func (m *Message) Indented() bool { return m.Level == NoLevel && strings.IndexAny(m.Text, " \t") == 0 }

// NamesException reports whether the line begins with the type of an exception.
func (m *Message) NamesException() bool {
	first, _, _ := strings.Cut(strings.ToLower(m.Header()), ": ")
	return first != "error" && !strings.Contains(first, " ") && isException(first)
}

// Complains reports whether the level or the words of the line are those of an error.
func (m *Message) Complains() bool {
	return m.Level >= Error || m.Is(Complaint) || slices.ContainsFunc(m.Words(), isException)
}
