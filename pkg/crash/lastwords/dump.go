// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/stacktrace/logline"
)

const (
	// maxDumpLog is the number of bytes at the end of a log that Find reads.
	maxDumpLog = 8 << 20
	// maxLeveled is the number of last lines that are searched for a fatal level, which is slow.
	maxLeveled = 2000
	// relayTime is the time that a supervisor can need to report a crash.
	relayTime = pause / 4
	// previousCrash is the line that Separate adds. It has no time, so no program can write it.
	previousCrash = "(an earlier crash ended here)\n"
)

// Find returns the last words before a crash. They contain no line twice, none of an earlier crash
// that the log shows, and none after the line AfterCrash.
func Find(log []byte, crash time.Time) (w Words) {
	log, _ = Split(log)
	lines := slices.DeleteFunc(sincePrevious(log, crash), func(l logline.Line) bool {
		return l.Time.After(crash.Add(2*pause)) || l.Empty()
	})
	found := lastError(lines, crash)
	if len(found) == 0 {
		found = lastSentence(lines, crash)
	} else {
		found = append(abortReason(lines, found[0]), found...)
	}
	seen := map[string]bool{}
	found = slices.DeleteFunc(found, func(i int) bool {
		message := digits.ReplaceAllString(logline.Read(lines[i]).First(), "")
		repeated := seen[message]
		seen[message] = true
		return repeated
	})
	if len(found) > maxLines {
		found = slices.Delete(found, maxLines-1, len(found)-1)
	}
	for _, i := range found {
		w.Lines = append(w.Lines, logline.Read(lines[i]).Short())
		w.Before = max(crash.Sub(lines[i].Time).Truncate(time.Second), 0)
	}
	return w
}

// lastSentence returns the index of the last line on stderr, or of a later error on stdout,
// provided that it is a sentence from the moment of the crash. An error outranks the lines of a
// shutdown after it.
func lastSentence(lines []logline.Line, crash time.Time) (found []int) {
	if i := slices.IndexFunc(lines, reportsCrash); i >= 0 {
		lines = lines[:i] // the supervisor continues
	}
	closed := false
	for i := len(lines) - 1; i >= max(len(lines)-maxLeveled, 0) && crash.Sub(lines[i].Time) < 2*pause; i-- {
		m := logline.Read(lines[i])
		// Frames are indented, and registers have fewer words.
		isSentence := len(strings.Fields(m.Text)) >= 3 && strings.IndexAny(m.Text, " \t") != 0
		switch {
		case m.Level == logline.Info, m.Is(logline.Routine), m.Stdout && !m.Complains():
		case m.Level == logline.NoLevel && m.Is(logline.Closing, logline.Conclusion) && !m.Is(logline.OwnReason):
			closed = true
			if isSentence && found == nil {
				found = []int{i}
			}
		case isSentence && (!closed || m.Complains()):
			return []int{i}
		default:
			return found
		}
	}
	return found
}

// Start returns the index of the line that begins the report at the end of a log: the last fatal
// error, or else the first line after the last pause. It returns len(log) if there is neither.
func Start(log [][]byte) int {
	lines := logline.Parse(log)
	if len(lines) == 0 {
		return len(log)
	}
	if found := lastError(lines, lines[len(lines)-1].Time); len(found) > 0 {
		return lines[found[0]].Index
	}
	for i := len(lines) - 1; i > 0; i-- {
		if lines[i].Time.Sub(lines[i-1].Time) >= pause {
			return lines[i].Index
		}
	}
	return len(log)
}

// lastError returns the indexes of the lines of the last fatal error within reportTime before end.
func lastError(lines []logline.Line, end time.Time) (found []int) {
	fatal := func(i int) bool {
		l := lines[i]
		if logline.Plain(l.Head()).Is(logline.Abort) {
			return true
		}
		return len(lines)-i <= maxLeveled &&
			(reportSignal.MatchString(l.Head()) || logline.Read(l).Level == logline.Fatal && !reportsCrash(l))
	}
	since := end.Add(-reportTime)
	for i, l := range slices.Backward(lines) {
		if l.Time.Before(since) {
			break
		}
		if !fatal(i) {
			continue
		}
		if len(found) == 0 {
			since = l.Time.Add(-pause)
		}
		if strings.HasSuffix(l.Head(), ":") && i+1 < len(lines) && !fatal(i+1) { // the message follows, as in Rust
			found = append(found, i+1)
		}
		found = append(found, i)
	}
	slices.Reverse(found)
	return found
}

// Separate returns the log of a crash with a line that marks the end of the previous crash in the
// container. It returns the same log if the last words do not depend on that.
func Separate(log []byte, previous, crash time.Time) []byte {
	if !previous.Before(crash) || crash.Sub(previous) > reportTime+pause {
		return log
	}
	raw := bytes.SplitAfter(log, []byte("\n"))
	at := 0
	for _, l := range logline.Parse(raw) {
		if l.Time.Before(previous) {
			at = l.Index + 1
		}
	}
	marked := bytes.Join(slices.Insert(raw, at, []byte(previousCrash)), nil)
	crash = crash.Truncate(time.Second) // as in the record
	if slices.Equal(Find(marked, crash).Lines, Find(log, crash).Lines) {
		return log
	}
	return marked
}

// sincePrevious returns the lines after the previous crash. A supervisor can print the message of
// its child after the end of that, as Varnish does.
func sincePrevious(log []byte, crash time.Time) []logline.Line {
	if _, rest, marked := bytes.Cut(log, []byte("\n"+previousCrash)); marked {
		log = rest
	}
	lines := logline.Last(log, maxDumpLog)
	for _, end := range slices.Backward(lines) {
		if end.Time.Before(crash) && reportsCrash(end) {
			return slices.DeleteFunc(lines, func(l logline.Line) bool {
				return l.Time.Before(crash) && l.Time.Sub(end.Time) < relayTime
			})
		}
	}
	return lines
}

func reportsCrash(l logline.Line) bool { return logline.Plain(l.Head()).Is(logline.ChildCrashed) }

// The child of Varnish writes its panic to shared memory. The manager prints it after the end of
// the child, as "Child (PID) Panic at: TIME", the message, and "version = ".
const relayedBegin, relayedEnd = ") Panic at: ", "version = "

// isRelayed reports whether the last words of an executable reach the log only after its dump.
func isRelayed(executable string) bool { return path.Base(executable) == "varnishd" }

// relayedWords returns the last words that a supervisor has printed for a process. ok is true if it
// has printed those of any process.
func relayedWords(log []byte, pid int64) (texts []string, ok bool) {
	at := bytes.LastIndex(log, fmt.Appendf(nil, "Child (%d%s", pid, relayedBegin))
	if at < 0 {
		return nil, bytes.Contains(log, []byte(relayedBegin))
	}
	for _, l := range logline.Last(log[at:min(len(log), at+Window)], Window) {
		if len(texts) == maxLines || strings.HasPrefix(l.Head(), relayedEnd) {
			break
		}
		if !l.Stdout && !l.Empty() {
			texts = append(texts, shown(l))
		}
	}
	return texts, true
}
