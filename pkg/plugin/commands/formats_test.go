// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/util/version"
)

func TestFormatsOfKubectl(t *testing.T) {
	c := newAfterIncident(t)
	c.Dumps[0].Status.Size = 5_000_000_000
	for _, test := range [][]string{
		{c.group + "\t5000000000\n", "list", "quotes-v2-0", "-o", `jsonpath={range .items[*]}{.status.group}{"\t"}{.status.size}{"\n"}{end}`},
		{"deployment/quotes", "info", "quotes-v2-0", "-o", "jsonpath={.status.workload}{.missing}"},
		{"3", "info", c.group, "-o", "jsonpath={.status.count}"},
		{"POD    OWNER\ncart   <none>\n", "list", "cart", "-o", "custom-columns=POD:spec.podName,OWNER:{.spec.owner.name}"},
		{"get,at,find,convert,main\n", "info", c.dumps[1], "--no-headers", "-o", "custom-columns=F:.status.summary.frames[*].function"},
		{c.group + "   3\n", "list", "quotes", "--group", "--no-headers", "-o", "custom-columns=N:.metadata.name,C:.status.count"},
		{"", "list", "unknown", "-o", "jsonpath={.items[*].metadata.name}"},
	} {
		if c.Run(test[1:]...); c.Out.String()+c.Err.String() != test[0] {
			t.Errorf("%v: got %q and %q, want %q", test[1:], &c.Out, &c.Err, test[0])
		}
	}
	if c.Run("list", "cart", "--no-headers"); !strings.HasPrefix(c.Out.String(), c.other+" ") {
		t.Errorf("want a table that begins with %s, got\n%s", c.other, &c.Out)
	}
	for _, format := range []string{"jsonpath", "jsonpath={.a", "custom-columns=", "custom-columns=NAME", "custom-columns=A:.a[", "json=x", "go-template=x"} {
		c.Expect(2, []string{"--output"}, "list", "-o", format)
	}
	c.ExpectFullDisk("list", "-o", "custom-columns=N:.metadata.name")
	c.ExpectFullDisk("list", "-o", "jsonpath={.kind}")
}

func TestFactsAreThoseOfTheText(t *testing.T) {
	c := newAfterIncident(t)
	repeat := c.Crashes[0]
	repeat.Name = c.Crash("quotes-v2-y", 0, clustertest.Limited).Name
	c.Crashes[1] = repeat
	cells := func(args ...string) (all string) {
		c.Expect(0, nil, append(args, "--no-headers")...)
		return regexp.MustCompile("  +").ReplaceAllString(c.Out.String(), "|")
	}
	text := strings.Split(cells("list", "quotes"), "\n")
	facts := strings.Split(cells("list", "quotes", "--facts", "-o", "custom-columns=N:.metadata.name,X:.facts.executable,E:.facts.error,I:.facts.crashedIn"), "\n")
	if len(text) != 6 || len(facts) != len(text) {
		t.Fatalf("want five lines of each, got the text %q and the facts %q", text, facts)
	}
	for i := range text {
		if !strings.HasPrefix(text[i], facts[i]) {
			t.Errorf("the line %q does not begin with its facts %q", text[i], facts[i])
		}
	}
	if got := cells("list", "quotes", "--facts", "-o", "jsonpath={.items[*].facts.count} {.items[4].status.group}"); got != "1 1 1 1 2 "+c.group {
		t.Errorf("got %q, want the counts 1 1 1 1 2 and the group %s", got, c.group)
	}

	line := strings.Split(strings.TrimSpace(cells("list", "quotes", "--group")), "|")
	want := strings.Join(slices.Delete(line, 4, 6), "|") // without the ages
	const columns = "N:.metadata.name,E:.facts.error,I:.facts.crashedIn,C:.status.count,S:.facts.state,H:.facts.history"
	if got := cells("list", "quotes", "--group", "--facts", "-o", "custom-columns="+columns); got != want+"\n" {
		t.Errorf("the facts of the group are %q, want %q", got, want)
	}

	c.AddContext(&c.Dumps[0], contextarchive.File{Name: contextarchive.LogFile, Data: []byte("2026-11-21T03:20:00Z stderr F panic: no \x1b rate\n")})
	for name, state := range map[string]string{"quotes-v2-0": "Stored", "quotes-v2-x": "Missing"} {
		c.Expect(0, nil, "info", name, "--facts")
		var got struct {
			Status struct{ Core struct{ State string } }
			Facts  struct {
				Text      string
				LastWords []string
				Dump      struct{ SHA256 string }
			}
		}
		err := json.Unmarshal(c.Out.Bytes(), &got)
		if f := got.Facts; err != nil || got.Status.Core.State != state || f.Text == "" || (state == "Stored") != (len(f.LastWords) == 1 && f.Dump.SHA256 != "") {
			t.Errorf("%s: got %+v, %v; want a %s core, and last words and a checksum if it is stored", name, got, err, state)
		}
		c.Expect(0, append(got.Facts.LastWords, got.Facts.Text, got.Facts.Dump.SHA256), "info", "--all", name)
	}
}

func TestVersion(t *testing.T) {
	c := clustertest.New(t, Command)
	client := "Client Version: " + version.Get() + "\n"
	c.Expect(1, []string{client, "does not publish its version yet"}, "version")
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		http.NotFound(w, r)
		return true
	}
	c.Expect(1, []string{client, "the cluster does not have the coredump API"}, "version")
	c.Serve = func(w http.ResponseWriter, _ *http.Request) bool {
		clustertest.Reply(w, map[string]any{"info": map[string]string{"version": "v1.2.3"}})
		return true
	}
	c.Expect(0, []string{client + "Server Version: v1.2.3\n"}, "version")
	c.Expect(0, []string{`"serverVersion": "v1.2.3"`}, "version", "-o", "json")
	c.HTTP.Close()
	c.Expect(5, []string{client, "connection refused"}, "version")
	c.Expect(0, []string{client}, "version", "--client")
}
