// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
)

// module stores a module with an age in hours. It is a debug file unless its tag ends with program.
func (s *story) module(tag, namespace string, size int, hours float64) {
	s.dumps++
	id := fmt.Sprintf("dbdbdbdb%056x", s.dumps)
	if strings.HasSuffix(tag, "program") {
		id = fmt.Sprintf("%040x", s.dumps)
	}
	file, info := storage.Module{Namespace: namespace, NamespaceUID: namespace, BuildID: id}.Keys()
	age := time.Duration(hours * float64(time.Hour))
	s.put(file, strings.Repeat("x", size<<10), age)
	s.put(info, "{}", age)
	s.bodies[tag] = append(s.bodies[tag], file)
}

// build stores a core, its program, and a debug file with a tag.
func (s *story) build(tag string, size int, hours float64) {
	s.one("core", 20, hours, rollout, inGroup(1))
	s.module("program", "shop", 40, hours-.01)
	s.module(tag, "shop", size, hours-.02)
}

func (s *story) builds(n, size int, oldest float64) {
	for i := range n - 1 {
		s.build("debug", size, oldest*float64(n-i)/float64(n))
	}
	s.build("newest", size, .5)
}

func TestDebugFilesHaveTheirOwnTenth(t *testing.T) {
	const small = confirm + " --max-bytes-per-namespace=2Mi"
	old := func(s *story, n, size int) { s.series("old", n, size, 690, 200, teams) }
	runStories(t, []storyTest{
		{name: "20 builds of a week", flags: confirm, kept: kept{"old": 28, "core": 20, "program": 20, "newest": 1}, steps: func(s *story) {
			old(s, 28, 200)
			s.builds(20, 800, 160)
		}},
		{name: "4 builds above the tenth", flags: confirm, kept: kept{"old": 50, "core": 4, "program": 4}, steps: func(s *story) {
			old(s, 50, 200)
			s.builds(4, 2048, 100)
		}},
		{name: "the program of another team", flags: confirm, kept: kept{"bank-program": 1, "bank-core": 1, "newest": 1}, steps: func(s *story) {
			s.module("bank-program", "bank", 300, 160)
			s.one("bank-core", 100, 10, "bank/ledger-0/app")
			s.series("week", 28, 530, 150, 20, teams)
			s.builds(2, 700, 4)
		}},
		{name: "a debug file fills the limit of its namespace", flags: small, kept: kept{"core": 1, "program": 1}, steps: func(s *story) {
			s.build("debug", 2000, 1)
		}},
		{name: "a large program goes before its core", flags: small, kept: kept{"core": 1, "program": 0}, steps: func(s *story) {
			s.one("core", 800, 1, database)
			s.module("program", "shop", 1600, .9)
		}},
		{name: "a loop of large cores", flags: confirm, kept: kept{"old": 14, "program": 1, "debug": 1}, steps: func(s *story) {
			old(s, 14, 100)
			s.series("loop", 24, 800, 8, .1, database, inGroup(1))
			s.module("program", "shop", 40, 7.99)
			s.module("debug", "shop", 800, 7.98)
		}},
		{name: "all stay below the limit", flags: confirm, kept: kept{"old": 14, "debug": 3, "newest": 1}, steps: func(s *story) {
			old(s, 14, 100)
			s.builds(4, 2048, 100)
		}},
		{name: "a full store keeps that of a recent core", flags: confirm, kept: kept{"debug": 1, "program": 1, "core": 1}, steps: func(s *story) {
			s.series("week", 30, 530, 100, 2, teams)
			s.module("debug", "shop", 800, 120)
			s.module("program", "shop", 40, 120.1)
			s.one("core", 100, 3, database)
		}},
	})
}

// The total is 15 MiB, of which the hold takes 3. The loop and the debug files alone exceed the
// rest.
func TestHoldRestoreLoopAndDebugFilesShareAFullStore(t *testing.T) {
	l := newLife(t).after(-20*day).crashed("bank/1").core("bank/1", "db-1", mebibyte).create("bank/2").restore(0, "bank/1").create("forensics/3")
	for i := range 3 {
		l.core("forensics/3", fmt.Sprint("db-", i), mebibyte-1000)
	}
	l.now = now
	s := &story{environment: l.create("shop/shop").environment, bodies: map[string][]string{}}
	s.series("loop", 18, 800, 8, .1, database, inGroup(1))
	s.builds(6, 1000, 100)
	l.gc(0, "forensics: {hold: true}", "--max-bytes=15Mi", confirm).kept("bank/1", "forensics/3").counts("bank/2", 3).hidden()

	files, total := l.files(), 0
	for key, content := range files {
		if !strings.HasPrefix(key, "_gc/") {
			total += len(content)
		}
	}
	loop := s.bodies["loop"]
	for _, key := range slices.Concat(s.bodies["core"], s.bodies["program"], s.bodies["newest"], loop[:1], loop[len(loop)-1:]) {
		if files[key] == "" {
			t.Errorf("%s is removed, want only repeats of the loop and older debug files to go\n%s", key, l.log)
		}
	}
	if total > 15*mebibyte || total < 14*mebibyte {
		t.Errorf("the store has %d bytes, want just below 15 MiB", total)
	}
}
