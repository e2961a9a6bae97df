// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"bytes"
	"errors"
	"maps"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/hostile"
)

// fill replaces all strings in a value, and those in its maps.
func fill(v reflect.Value, s string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(s)
	case reflect.Pointer:
		if !v.IsNil() {
			fill(v.Elem(), s)
		}
	case reflect.Slice:
		for i := range v.Len() {
			fill(v.Index(i), s)
		}
	case reflect.Map:
		if m, ok := reflect.TypeAssert[map[string]string](v); ok && m != nil {
			clear(m)
			m[s] = s
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				fill(field, s)
			}
		}
	}
}

// elements returns the elements of a page, each with the names of its attributes, and their number.
func elements(t *testing.T, page []byte) map[string]int {
	t.Helper()
	root, err := html.Parse(bytes.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]int{}
	for n := range root.Descendants() {
		switch n.Type {
		case html.ElementNode:
			element := n.Data
			for _, a := range n.Attr {
				element += " " + a.Key
				if a.Key == "href" && !strings.HasPrefix(a.Val, view.Base) {
					t.Errorf("a link leads to %q", a.Val)
				}
			}
			all[element]++
		case html.CommentNode:
			t.Errorf("comment %q", n.Data)
		}
	}
	return all
}

// TestHostileTexts renders pages in which all texts from outside are hostile.
func TestHostileTexts(t *testing.T) {
	crashes := shop().crashes
	files := []contextarchive.File{{Name: "log.txt", Data: []byte(strings.Repeat("x\n", 50))}, {Name: "pod.json"}}
	known := map[string]int{}
	for i, g := range shop().groups {
		own := crashes[g.Namespace+"/"+g.Name]
		groups := shop().groups
		for _, page := range [][]byte{
			groupsPage(groups, Snapshots{}, "x"), groupsPage(groups, Snapshots{}, ""), view.groupPage(&groups[i], own, groups), view.crashPage(&own[0], files, nil),
		} {
			maps.Copy(known, elements(t, page))
		}
	}
	hanging := snapshots(maxSnapshots + 1)
	maps.Copy(known, elements(t, groupsPage(nil, Snapshots{Items: hanging}, "")))
	maps.Copy(known, elements(t, view.crashPage(&hanging[0], nil, nil)))
	if len(known) < 30 {
		t.Fatalf("only %d different elements", len(known))
	}
	for _, s := range hostile.HTML("alert(1)") {
		if strings.ContainsAny(escape(s), `<>"'`) {
			t.Errorf("%q is not escaped", s)
		}
		c := newCluster(bugs[0], bugs[9])
		g := &c.groups[0]
		own := c.crashes[c.groups[0].Namespace+"/"+c.groups[0].Name]
		for i := range c.groups {
			fill(reflect.ValueOf(&c.groups[i]), s)
		}
		for i := range own {
			fill(reflect.ValueOf(&own[i]), s)
		}
		heapDump := own[0] // with a hostile format
		own[0].Spec.Capture.Format = ""
		e := explain.OfCrashAt(&own[0], now)
		e.Present = &explain.Explanation{Subject: s, Title: s, Notes: []string{s}}
		e.Change = crashgroup.ChangeOf(g)
		e.ChangeCause = s
		e.Undo = s
		e.Log = crashlog.Log{Text: []byte(s), Last: []string{s}, Note: s}
		files := []contextarchive.File{{Name: "log.txt", Data: []byte(s)}, {Name: s, Data: []byte(s)}}
		for _, page := range [][]byte{
			groupsPage(nil, Snapshots{Items: own}, ""), groupsPage(nil, Snapshots{Err: errors.New(s)}, ""),
			groupsPage(c.groups, Snapshots{}, s), view.Group(e, g, own, c.groups), view.groupPage(g, own, c.groups),
			view.Crash(e, &own[0], files, errors.New(s)), view.crashPage(&own[0], files, nil),
			view.crashPage(&heapDump, nil, nil),
		} {
			for element, n := range elements(t, page) {
				if known[element] == 0 || n > 1 && (element == "style" || element == "script") {
					t.Errorf("%q adds the element <%s>", s, element)
				}
			}
		}
	}
}

func TestReportHasNoLinks(t *testing.T) {
	c := newCluster(bugs[0])
	report := View{Now: now}
	crashes, _ := c.Crashes(t.Context(), &c.groups[0])
	for _, page := range [][]byte{report.groupPage(&c.groups[0], crashes, nil), report.crashPage(&crashes[0], nil, nil)} {
		if bytes.Contains(page, []byte("<a ")) || bytes.Contains(page, []byte("<form")) {
			t.Error("the report contains a link or a form")
		}
		if !bytes.Contains(page, []byte("ThreadPool::next")) {
			t.Error("the report lacks the stacks of the other threads")
		}
	}
}

// TestContentSecurityPolicy checks the hashes of what a browser sees.
func TestContentSecurityPolicy(t *testing.T) {
	root, err := html.Parse(bytes.NewReader(groupsPage([]v1alpha1.CrashGroup{}, Snapshots{}, "")))
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for n := range root.Descendants() {
		if n.Type == html.ElementNode && (n.Data == "style" || n.Data == "script") {
			found++
			if n.FirstChild.Data != style && n.FirstChild.Data != script {
				t.Errorf("the element %s differs from the file", n.Data)
			}
		}
	}
	if policy := contentSecurityPolicy(); found != 2 || strings.Count(policy, "'sha256-") != 2 || strings.Contains(policy, "unsafe") {
		t.Errorf("%d elements, policy %s", found, policy)
	}
}
