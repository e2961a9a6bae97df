// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

// exceptions has the reasons why some answers differ. A key is a death, or a pattern for
// DEATH/CHANGE/QUESTION/PART. The test fails if a part that it matches does not differ.
var exceptions = map[string]string{
	"rollout-no-secret":             "Its only record is an earlier crash, and not this death.",
	"java-holders/*/overview/title": "The overview searches no dumps, so it names the OutOfMemoryError without its holder.",
	"oom-kill/late*/group/advice":   "A group with several kills compares their runs before its advice.",

	"tomcat/late-on-a-busy-node/*/full-heap": "Only the log of an earlier run is left, so the line says that it is from a similar crash.",
}

// The parts of an answer that the test compares.
const (
	titlePart    = "title"
	fullHeapPart = "full-heap"
	advicePart   = "advice"
	holdersPart  = "holders"
	dumpsPart    = "dumps"
)

// page is the command that writes a page.
const page = "report --with-log"

// Each death with a record passes each change and each format alone. The answer must agree with
// that of info for the name of the unchanged record.
func TestAnswerDoesNotDependOnTheCircumstances(t *testing.T) {
	applied := map[string]int{}
	for name, d := range deaths {
		begin := func(t *testing.T) *situation {
			c := clustertest.New(t, Command)
			d.add(c)
			return &situation{Cluster: c, record: newestRecord(c)}
		}
		first := begin(t)
		if first.record == nil || exceptions[name] != "" {
			continue
		}
		want := first.ask("info", first.record.Name)
		want.parts[advicePart] = first.advice(first.record.Name)
		for format, command := range map[string]string{"info": "info", "markdown": page + " -o markdown", "page": page} {
			t.Run(name+"/"+format, func(t *testing.T) {
				begin(t).compareAll(command, want, titlePart, fullHeapPart, holdersPart, dumpsPart)
			})
		}
		for circumstance, change := range changes {
			if !change.apply(begin(t)) {
				continue
			}
			applied[circumstance]++
			t.Run(name+"/"+circumstance, func(t *testing.T) {
				parts := []string{titlePart, fullHeapPart, holdersPart, dumpsPart}
				if strings.HasPrefix(circumstance, "late") {
					parts = append(parts, advicePart)
				}
				s := begin(t)
				change.apply(s)
				want := reply{parts: maps.Clone(want.parts)}
				if change.retitles {
					want.parts[titlePart] = s.ask("info", s.record.Name).parts[titlePart]
				}
				s.compareAll("info", want, parts...)
			})
		}
	}
	for circumstance, change := range changes {
		if applied[circumstance] != change.deaths {
			t.Errorf("the change %s applies to %d deaths, want %d", circumstance, applied[circumstance], change.deaths)
		}
	}
}

// reply is the output of a command, and its parts.
type reply struct {
	text  string
	parts map[string]string
}

var (
	// firstTitle matches the title in each format, after the name of the workload.
	firstTitle = regexp.MustCompile("<h1>(.*?)</h1>|\\A# `(.*)`|\\A\\S+(?: runs now. Past crash)?: (.*?)(?:, [^,]* after its start)?\n")
	// otherCrash matches the words with which an answer separates its record from what fails now.
	otherCrash   = regexp.MustCompile(`(Another|Earlier|Newest) crash\b`)
	fullHeapLine = regexp.MustCompile(`full heap, .* before the kill`)
	holderName   = regexp.MustCompile(`[A-Z]\w*(\.\w+)+ \([A-Z][\w, ]*\)`)
	numbers      = regexp.MustCompile(`\d+ (second|minute)s?|\d+`)
)

// ask runs a command for a name.
func (s *situation) ask(command, name string) reply {
	s.Run(append(strings.Fields(command), name)...)
	out := html.UnescapeString(s.Out.String())
	var title string
	if m := firstTitle.FindStringSubmatch(out); m != nil {
		// The crashes of a group can have different callers.
		title, _, _ = strings.Cut(strings.Join(m[1:], ""), ", called from ")
	}
	var dumps []string
	for _, d := range s.Dumps {
		if strings.Contains(out, "debug "+d.Name) || strings.Contains(out, "download "+d.Name) {
			dumps = append(dumps, fmt.Sprint(d.Spec.DumpKind(), " of mode ", d.Spec.Capture.Mode))
		}
	}
	_, belowDump, _ := strings.Cut(out, "coredump download ")
	return reply{s.Err.String() + invisible.ReplaceAllString(out, " "), map[string]string{
		titlePart:    strings.TrimSpace(otherCrash.FindString(out) + " " + title),
		fullHeapPart: fmt.Sprint(fullHeapLine.MatchString(out)),
		holdersPart:  strings.Join(holderName.FindAllString(belowDump, -1), ", "),
		dumpsPart:    strings.Join(slices.Compact(slices.Sorted(slices.Values(dumps))), ", "),
	}}
}

// advice returns the advice and the notes for a name, without their numbers.
func (s *situation) advice(name string) string {
	s.Run("info", "--facts", name)
	var answer struct{ Facts struct{ Notes []string } }
	required.NoError(s, json.Unmarshal(s.Out.Bytes(), &answer))
	return numbers.ReplaceAllString(strings.Join(answer.Facts.Notes, "\n"), "N")
}

// compareAll asks by pod, workload and group, and for the overview if the pod fails.
func (s *situation) compareAll(command string, want reply, parts ...string) {
	names := map[string]string{"pod": "pod/" + s.record.Spec.PodName, "workload": s.record.Workload()}
	if s.record.Spec.Process.HasGroup() {
		names["group"] = "group/" + crashgroup.Name(s.record)
	}
	for question, name := range names {
		got := s.ask(command, name)
		for _, part := range parts {
			if part == advicePart {
				got.parts[part] = s.advice(name)
			}
			agrees := got.parts[part] == want.parts[part]
			if command == page && part == titlePart { // the rest of the title is below the heading
				agrees = got.parts[part] != "" && strings.HasPrefix(want.parts[part], got.parts[part])
			}
			s.check(question+"/"+part, agrees, "is %q, want %q:\n%s", got.parts[part], want.parts[part], got.text)
		}
	}
	if s.fails {
		s.Run("info")
		title := want.parts[titlePart]
		s.check(overview+"/"+titlePart, strings.Contains(s.Out.String(), title), "is missing, want %q:\n%s", title, &s.Out)
		if quotesLog := s.pod().Status.Phase == corev1.PodRunning; quotesLog {
			got := fmt.Sprint(fullHeapLine.Match(s.Out.Bytes()))
			s.check(overview+"/"+fullHeapPart, got == want.parts[fullHeapPart], "is %s, want the opposite:\n%s", got, &s.Out)
		}
	}
}

// check reports a part that differs without an exception, or agrees in spite of one.
func (s *situation) check(part string, agrees bool, format string, args ...any) {
	_, name, _ := strings.Cut(s.Name()+"/"+part, "/")
	for pattern := range exceptions {
		if excepted, _ := path.Match(pattern, name); excepted {
			if agrees {
				s.Errorf("%s agrees, want a difference as long as %s is an exception", name, pattern)
			}
			return
		}
	}
	if !agrees {
		s.Errorf("the part %s %s", name, fmt.Sprintf(format, args...))
	}
}
