// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/storage/contextarchive"
)

var view = View{Base: "/token/", Scope: "prod-eu, all namespaces", Now: now}

// save keeps a page if the tests run with -artifacts, to look at it in a browser.
func save(t *testing.T, name string, page []byte) string {
	t.Helper()
	if err := os.WriteFile(filepath.Join(t.ArtifactDir(), name), page, 0o600); err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// find returns the group that crashed in a function, and its crashes.
func (c *cluster) find(t *testing.T, function string) (*v1alpha1.CrashGroup, []v1alpha1.PodCrash) {
	t.Helper()
	i := slices.IndexFunc(c.groups, func(g v1alpha1.CrashGroup) bool { return g.Status.Frames[0].Function == function })
	if i < 0 {
		t.Fatalf("no group has crashed in %q", function)
	}
	crashes, _ := c.Crashes(t.Context(), &c.groups[i])
	return &c.groups[i], crashes
}

// contains checks that a page contains texts in this order.
func contains(t *testing.T, page string, texts ...string) {
	t.Helper()
	at := strings.Index(page, "<body>")
	for _, s := range texts {
		i := strings.Index(page[at:], s)
		if i < 0 {
			t.Fatalf("the page lacks %q after the texts before it in %q", s, texts)
		}
		at += i + len(s)
	}
}

func TestCrashesAreSortedByUrgency(t *testing.T) {
	c := shop()
	page := save(t, "groups.html", groupsPage(c.groups, Snapshots{}, ""))
	contains(t, page, "1,857 crashes in 19 groups",
		">Recent<", ">null pointer, field at offset 24 in shop::Cart::total<", "cart.cpp:118", "checkout", "new</span> in version 1.14.2", "359",
		"index::Segment::merge", "8 × more",
		">New<", "score_average", "new</span> in version 7.1",
		">Suspicious node<", "worker-09", "route_match", "10 functions",
		">Continuing<", "scale_avx512", "for 11 days", "dnsd+0x1f2c",
		">Ended<", "main.(*Account).Post", "ended</span> with version 2.8.0")

	filtered := string(groupsPage(c.groups, Snapshots{}, "CHECKOUT session"))
	contains(t, filtered, "45 crashes in 1 group of 19", "tls::Session::resume")
	page = string(groupsPage(c.groups[:1], Snapshots{}, c.groups[0].Namespace))
	if !strings.Contains(page, " in 1 group") || strings.Contains(page, "1 group of") {
		t.Errorf(`the page for a filter that matches all is %s, want "in 1 group" without "of 1"`, page)
	}
	contains(t, string(groupsPage(c.groups, Snapshots{}, "nothing like this")), "No crash matches the filter.")
	contains(t, string(groupsPage(nil, Snapshots{}, "")), "No crash is recorded.")
}

// TestFirstPageNeedsNoStacks checks that lists without stacks, which are much shorter, are
// sufficient for the first page.
func TestFirstPageNeedsNoStacks(t *testing.T) {
	all := shop().groups
	short := shop().groups
	for i := range short {
		short[i] = *crashgroup.Short(&short[i], now)
	}
	if !bytes.Equal(groupsPage(short, Snapshots{}, ""), groupsPage(all, Snapshots{}, "")) {
		t.Error("the page differs")
	}
	for _, groups := range [][]v1alpha1.CrashGroup{all, short} {
		var pointers []*v1alpha1.CrashGroup
		for i := range groups {
			pointers = append(pointers, &groups[i])
		}
		crashgroup.UpdateClaims(pointers, nil, ago(90), now)
	}
	if !bytes.Equal(groupsPage(short, Snapshots{}, ""), groupsPage(all, Snapshots{}, "")) {
		t.Error("the page differs after an update of the versions")
	}
}

func TestGroup(t *testing.T) {
	c := shop()
	for function, want := range map[string][]string{
		"shop::Cart::total": {
			"deployment/checkout in namespace shop", "null pointer, field at offset 24", ">new<",
			"To return to version 1.14.0:", "kubectl rollout undo deployment/checkout -n shop --to-revision=3",
			"2 calls that start the thread", "kubectl coredump debug checkout-", "Newest crashes",
			"New in version 1.14.2. First seen 2 hours ago, only in version 1.14.2.", "Version 1.14.2 has pods now.",
			"Crashes per 5 minutes", "Fault address 0x18", "kubectl coredump compare group/checkout-", "1.14.0", "no crash",
		},
		"scale_avx512":                {"invalid instruction", "Crashes per day", "0.9.5", "Node worker-17"},
		"agent::rotate::next_segment": {"Rust panic: index out of bounds", "Between 02:00 and 03:00 UTC"},
		"index::Segment::merge":       {"probably out of memory", "Getting worse: 162 crashes since yesterday"},
		"main.(*Account).Post":        {"Go panic: nil pointer", "Ended with version 2.8.0."},
		"heap_sift":                   {"Only on node worker-09"},
		"":                            {"dnsd+0x1f2c"},
	} {
		g, crashes := c.find(t, function)
		contains(t, save(t, g.Name+".html", view.Group(c.ExplainGroup(t.Context(), g, crashes), g, crashes, c.groups)), want...)
		contains(t, string(view.groupPage(g, nil, nil)), "Stack of one of the crashes") // the crashes can have been deleted
	}
}

func TestGroupShowsEachVersionOnce(t *testing.T) {
	g, crashes := shop().find(t, "shop::Cart::total")
	sidecar := g.DeepCopy() // its image names the same revision differently
	sidecar.Name = "sidecar"
	sidecar.Status.Versions[0].DisplayName = "proxy-7"
	page := string(view.groupPage(g, crashes, []v1alpha1.CrashGroup{*g, *sidecar}))
	for text, want := range map[string]int{"<td>1.14.2": 1, "proxy-7": 0, "has pods now": 1, "or later": 0} {
		if got := strings.Count(page, text); got != want {
			t.Errorf("the page has %q %d times, want %d", text, got, want)
		}
	}
}

// The command compare refuses programs in other languages.
func TestCanCompare(t *testing.T) {
	for language, want := range map[string]bool{"": true, "c": true, "c++": true, "rust": true, "go": false, "python": false, "java": false} {
		g := &v1alpha1.CrashGroup{}
		g.Status.Dumps = 2
		g.Status.Frames = []v1alpha1.CrashFrame{{Function: "convert", Language: language}}
		if got := explain.CanCompare(g); got != want {
			t.Errorf("language %q: %t, want %t", language, got, want)
		}
	}
}

func TestCrash(t *testing.T) {
	c := newCluster(bugs[0])
	g, crashes := c.find(t, "shop::Cart::total")
	crash := &crashes[0]
	contains(t, save(t, "crash.html", view.Crash(c.ExplainCrash(t.Context(), crash), crash, c.context[1:], nil)), "null pointer", "cart.cpp:118",
		"Last 61 lines", "cart 81723 has no currency", "kubectl coredump debug "+crash.Name, "-n shop", "pod.json",
		"7 threads in ", "ThreadPool::next", "8 crashes in pod "+crash.Spec.PodName, view.Base+GroupPath(g.Namespace, g.Name),
		"checkout:1.14.2")

	forbidden := apierrors.NewForbidden(v1alpha1.Resource("coredumps/dump"), crash.Name, errors.New("no"))
	contains(t, string(view.crashPage(crash, nil, forbidden)), "coredump-downloader")

	crash.Status.Core = v1alpha1.CoreStatus{State: v1alpha1.CoreMissing, Reason: "rate-limit", Message: "the workload reached its hourly limit"}
	page := string(view.crashPage(crash, nil, nil))
	contains(t, page, "There is no dump: the workload reached its hourly limit.")
	if strings.Contains(page, "kubectl") {
		t.Error("the page shows a command for a dump that does not exist")
	}
}

func TestAdviceFollowsTheCauseAndHistoryTheStack(t *testing.T) {
	g, crashes := newCluster(bugs[0]).find(t, "shop::Cart::total")
	e := explain.OfGroup(g, crashes, now)
	e.Log.Words.Lines = []string{"FATAL: no currency"}
	e.Advice = []string{"Set a currency."}
	for _, page := range [][]byte{view.Group(e, g, crashes, nil), view.Crash(e, &crashes[0], nil, nil)} {
		contains(t, string(page), "</h1>", "FATAL", "Set a currency.", ">Stack of ", ">History<", e.Extent[0])
	}
}

func TestLastSignalIsNotInASubtitle(t *testing.T) {
	c := newCluster(bugs[0])
	g, crashes := c.find(t, "shop::Cart::total")
	g.Status.Reason = "abort"
	crashes[0].Status.Summary.Reason = "abort"
	contains(t, string(groupsPage(c.groups, Snapshots{}, "")), ">abort in ", "<small>cart.cpp:118<")
	contains(t, string(view.groupPage(g, nil, nil)), ">abort in ", `"lead">cart.cpp:118 <`)
	contains(t, string(view.crashPage(&crashes[0], nil, nil)), ">abort in ", `"lead">cart.cpp:118 <`, "Last signal", "SIGSEGV")
}

func TestInvalidNamesAreNotInCommands(t *testing.T) {
	c := newCluster(bugs[0])
	c.groups[0].Name = "x; rm -rf ~"
	c.groups[0].Status.NewestDump = "x; rm -rf ~"
	if page := string(view.groupPage(&c.groups[0], nil, nil)); strings.Contains(page, "kubectl") {
		t.Error("the page shows a command with an invalid name")
	}
}

func TestFirstPageIsSmall(t *testing.T) {
	template := shop().groups
	groups := make([]v1alpha1.CrashGroup, 20_000)
	for i := range groups {
		g := template[i%len(template)].DeepCopy()
		g.Name = fmt.Sprintf("%s-%d", strings.Repeat("n", 200), i)
		g.Spec.Workload = "deployment/" + strings.Repeat("w", 200)
		g.Status.Frames[0].Function = fmt.Sprintf("f%d%s", i, strings.Repeat(`"`, 150))
		g.Status.Frames[0].File = strings.Repeat(`"`, 250)
		groups[i] = *g
	}
	page := save(t, "many.html", groupsPage(groups, Snapshots{}, ""))
	if len(page) >= 100_000 {
		t.Errorf("the page has %d bytes", len(page))
	}
	contains(t, page, " in 20,000 groups", ">New<", " more. Use the filter", ">Continuing<", " more. Use the filter", ">Ended<", " more. Use the filter")
	contains(t, string(groupsPage(groups, Snapshots{}, "f19998")), " in 1 group of 20,000", "f19998")
}

// TestDeadlock checks that a deadlock shows the main goroutine, not the thread that has found it.
func TestDeadlock(t *testing.T) {
	c := newCluster(bugs[0]).crashes
	for _, crashes := range c {
		crash := &crashes[0]
		crash.Spec.Process.SignalName = "SIGABRT"
		crash.Status.Summary = &v1alpha1.CrashSummary{
			Frames: parseFrames("runtime.throw /usr/local/go/src/runtime/panic.go:1\nruntime.checkdead /usr/local/go/src/runtime/proc.go:2", "/app/checkout"),
			Stacks: []v1alpha1.ThreadStack{{Count: 1, ThreadIDs: []int64{1}, State: "chan receive",
				Frames: parseFrames("runtime.gopark /usr/local/go/src/runtime/proc.go:3\nmain.wait /src/wait.go:4\nmain.main /src/main.go:5", "/app/checkout")}},
		}
		contains(t, string(view.crashPage(crash, nil, nil)), "deadlock", " in main.wait</h1>", "wait.go:4", "2 functions that reported the error", "runtime.checkdead", "main.wait", "main.main")
	}
}

func TestCrashWithoutStack(t *testing.T) {
	c := newCluster(bugs[0])
	g, crashes := c.find(t, "shop::Cart::total")
	g.Status.Frames = nil
	crashes[0].Status.Summary = nil
	contains(t, string(view.groupPage(g, nil, nil)), g.Status.Text)
	contains(t, string(view.crashPage(&crashes[0], nil, nil)), "SIGSEGV in unknown function in checkout")
	g.Status.Text = ""
	contains(t, string(groupsPage(c.groups, Snapshots{}, "")), "unknown function in checkout")
}

// TestSnapshot checks that a snapshot is not called a crash.
func TestSnapshot(t *testing.T) {
	c := newCluster(bugs[0])
	_, crashes := c.find(t, "shop::Cart::total")
	snapshot := &crashes[0]
	snapshot.Spec.Process.Snapshot = true
	snapshot.Spec.Process.SignalName = ""
	snapshot.Status.Summary.Hang = "Deadlock: thread 12 waits for thread 13"
	page := string(view.crashPage(snapshot, nil, nil))
	contains(t, page, "snapshot of a running process", "Deadlock: thread 12", ">Stack of the first thread<", "shop::Checkout::price")
	if strings.Contains(page, "that crashed") || strings.Contains(page, "All crashes") {
		t.Error("the page calls a snapshot a crash")
	}
}

func TestLogIsShownWithoutColors(t *testing.T) {
	c := newCluster(bugs[0])
	_, crashes := c.find(t, "shop::Cart::total")
	e := explain.OfCrashAt(&crashes[0], now)
	e.Log.Text = []byte("\x1b[1;31mpanic:\x1b[0m größer\r\nnext\n")
	contains(t, string(view.Crash(e, &crashes[0], nil, nil)), ">panic: größer\nnext<")
}

// groupsPage returns the first page, as Server does.
func groupsPage(groups []v1alpha1.CrashGroup, snapshots Snapshots, words string) []byte {
	return view.firstPage(view.assess(groups), snapshots, filter(words))
}

// crashPage and groupPage return pages with what the objects alone explain.
func (v View) crashPage(c *v1alpha1.PodCrash, files []contextarchive.File, err error) []byte {
	return v.Crash(explain.OfCrashAt(c, v.Now), c, files, err)
}

func (v View) groupPage(g *v1alpha1.CrashGroup, crashes []v1alpha1.PodCrash, groups []v1alpha1.CrashGroup) []byte {
	e := explain.OfGroup(g, crashes, v.Now)
	e.Change = crashgroup.ChangeOf(g)
	e.Groups = groups
	return v.Group(e, g, crashes, groups)
}
