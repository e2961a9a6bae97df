// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace/logline"
)

// Refusal is a request that the kernel has refused, often because of a restriction of the pod. It
// only selects advice. Unlike a Class, it is not stored, and determines no group.
type Refusal int

const (
	// NoRefusal means that the log shows none.
	NoRefusal Refusal = iota
	// ExecDenied is EPERM from execve(2). See "capability-dumb binaries" in capabilities(7).
	ExecDenied
	// NoMoreTasks is EAGAIN from fork(2) or pthread_create(3).
	NoMoreTasks
	// ThreadDenied is EPERM from pthread_create(3).
	ThreadDenied
	// MappedFileFault is SIGBUS with the code BUS_ADRERR, as Go reports it. See mmap(2).
	MappedFileFault
)

// These patterns match calls and errors, in lower case. Add no words of single programs.
const (
	// newThread matches "pthread_create" and "start a new thread", for example.
	newThread = `(?:thread_create|\bthread creation|` +
		`\b(?:creat(?:e|ing)|start(?:ing)?|spawn(?:ing)?) (?:[\w-]+ ){0,3}threads?\b)`
	// newProcess matches "fork" and "spawn", but not in a path such as /srv/fork.
	newProcess = `(?:^|[^a-z/-])(?:v?fork(?:ing|[_/]exec)?|spawn(?:sync)?)\b`
	// execCall matches the text before the error in "exec /httpd: ERROR".
	execCall = `(?:^|[ "])(?:fork/)?exec(?:v[ep]?)?[:( ]+` +
		`(?:user process caused|container process \S+|\S+)(?: failed)?:? "?`

	number = `\b(?:errno|os error|os \{ code|returned)\W{1,3}`
	eagain = `(?:resource temporarily unavailable|\beagain\b|` + number + `11\b)`
	eperm  = `(?:operation not permitted|\beperm\b|` + number + `1\b)`
)

// failed matches a call with its error, in either order. In a chain such as "start thread: lock:
// ERROR", the error belongs to the last call.
func failed(call, err string) *regexp.Regexp {
	return regexp.MustCompile(call + `[^:]*:?(?: retry:)?[^:]*` + err + `|` + err + `.*` + call)
}

var refusals = []struct {
	refusal Refusal
	pattern *regexp.Regexp
}{
	{ExecDenied, regexp.MustCompile(execCall + eperm + `|\bspawn(?:sync)? \S+ eperm\b`)},
	{NoMoreTasks, failed(`(?:`+newThread+`|`+newProcess+`)`, eagain)},
	{ThreadDenied, failed(newThread, eperm)},
	{MappedFileFault, regexp.MustCompile(`^\[signal sigbus: bus error code=0x2 |^sigbus: bus error pc=\S+ m=\d+ sigcode=2\b`)},
}

// lockCall matches the other common source of EAGAIN.
var lockCall = regexp.MustCompile(`\bf?lock\b`)

// cannotExecute is the exit code of a shell that has found a command, but cannot execute it.
const cannotExecute = 126

// Refusal returns the refusal in the last words. Unless they name another cause, it also searches
// the last moment of the log, because a runtime often logs the kernel's error just before its own.
// code is the exit code, or 0 for a dump.
func (w Words) Refusal(log []byte, code int32) Refusal {
	if len(w.Lines) == 0 {
		return NoRefusal
	}
	best := logline.Plain(w.Lines[0])
	otherClass := w.Class != "" && w.Class != permissionDenied
	otherException := best.NamesException() && !best.Mentions("thread")
	last := lastMoment(log)
	texts := slices.Concat(w.Lines, last)
	if otherClass || otherException { // the program has survived the errors in other lines
		texts = slices.DeleteFunc(texts, func(text string) bool { return !strings.HasSuffix(text, best.Text) })
	}
	for _, text := range texts {
		for _, row := range refusals {
			if found := row.pattern.FindString(strings.ToLower(text)); found != "" && !lockCall.MatchString(found) {
				return row.refusal
			}
		}
	}
	if code == cannotExecute {
		i := slices.IndexFunc(last, func(text string) bool { return ClassOf(text) != "" }) // the shell's error
		if i >= 0 && strings.HasSuffix(last[i], ": Operation not permitted") {
			return ExecDenied
		}
	}
	return NoRefusal
}

// lastMoment returns the last messages before a crash that the program has not tolerated, newest
// first. It joins an exception with the source line before it, and Go's line PC= with the signal
// before it.
func lastMoment(log []byte) (texts []string) {
	log, _ = Split(log)
	all := logline.Messages(logline.Last(log, Window))
	for i, m := range slices.Backward(all) {
		followsSource := i > 0 && m.NamesException() && all[i-1].Indented()
		followsSignal := i > 0 && beginsGoReport(all[i-1].Line)
		switch {
		case all[len(all)-1].Time.Sub(m.Time) > pause:
			return texts
		case m.Is(logline.Tolerated):
		case followsSource, followsSignal:
			texts = append(texts, all[i-1].Text+" "+m.Text)
		default:
			texts = append(texts, m.Text)
		}
	}
	return texts
}
