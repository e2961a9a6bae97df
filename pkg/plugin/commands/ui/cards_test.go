// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/test/browser"
)

const missingImage = `Back-off pulling image "app:2"`

// withoutImage adds a pod of a StatefulSet that cannot start.
func withoutImage(c *clustertest.Cluster, name string, age time.Duration) {
	p := c.Pod(name, age, false)
	p.OwnerReferences = clustertest.OwnedBy("StatefulSet", name[:strings.IndexByte(name, '-')])
	p.Status.Phase = corev1.PodPending
	p.Status.ContainerStatuses[0].State = corev1.ContainerState{
		Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: missingImage},
	}
}

func TestPodThatCannotStartOpensItsCard(t *testing.T) {
	c := outage(t)
	withoutImage(c, "web-0", time.Hour)
	withoutImage(c, "web-1", time.Minute)
	for _, arg := range []string{"web-0", "pod/web-0"} {
		_, page := browse(c, arg)
		if got := cards(page); got != "pod/web-0" {
			t.Errorf("ui %s has the cards %q, want pod/web-0", arg, got)
		}
		expectTexts(t, page, "cannot start, for 60 minutes", missingImage, "!statefulset/pay", "!Warning")
	}
	c.Pod("healthy", time.Hour, true)
	c.Expect(4, []string{"has no recorded crashes"}, "ui", "healthy")
}

// twoLoops returns a cluster in which two containers of pay-0 keep crashing. Their groups count 28
// and 27 crashes.
func twoLoops(t *testing.T, restarts, otherRestarts int32) *clustertest.Cluster {
	c := clustertest.New(t, Command)
	c.Apps = map[string]any{"statefulsets": []appsv1.StatefulSet{{ObjectMeta: clustertest.Meta("pay", time.Hour)}}}
	status := c.Restarted(time.Minute, "FATAL no rates")
	status.RestartCount = restarts
	other := *status.DeepCopy()
	other.Name = "proxy"
	other.RestartCount = otherRestarts
	other.LastTerminationState.Terminated.ExitCode = 7
	if otherRestarts == 0 {
		other.LastTerminationState.Terminated = nil
	}
	p := c.Pods["pay-0"]
	p.Status.ContainerStatuses = append(p.Status.ContainerStatuses, other)
	c.Exit("pay-0", time.Minute, "FATAL no rates")
	clustertest.Death{Code: 7}.Record(c.Exit("pay-0", 61*time.Second, "bye")).Spec.ContainerName = "proxy"
	for i := range c.Crashes {
		groupOf(c, &c.Crashes[i])
		c.Groups[i].Status.Count = int64(28 - i)
		c.Groups[i].Status.Versions = nil
	}
	return c
}

func TestEachLoopOfAPodHasTheMark(t *testing.T) {
	expectTexts(t, firstPage(twoLoops(t, 42, 42)), "28+ crashes", " 27+ ", "55+ crashes in 2 groups")
	expectTexts(t, firstPage(twoLoops(t, 28, 42)), "28 crashes", " 27+ ")
	expectTexts(t, firstPage(twoLoops(t, 42, 0)), "28+ crashes", " 27 ", "!27+")
	expectTexts(t, firstPage(twoLoops(t, 28, 27)), "!+")
}

func TestRestartsOfAllPodsCountForTheMark(t *testing.T) {
	c := twoLoops(t, 20, 0)
	c.Pods["pay-1"] = c.Pods["pay-0"].DeepCopy()
	c.Pods["pay-1"].Name = "pay-1"
	expectTexts(t, firstPage(c), "28+ crashes")
}

func TestTotalOfANamespaceHasTheMark(t *testing.T) {
	c := twoLoops(t, 42, 42)
	c.Group("checkout-1", "parse", 5, 3*time.Hour).Namespace = "staging"
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/api/v1/pods" {
			r.URL.Path = "/api/v1/namespaces/shop/pods"
		}
		return false
	}
	_, page := browse(c, "-A")
	expectTexts(t, page, "shop : 55+ crashes in 2 groups", "staging : 5 crashes in 1 group")
}

func TestCardWithoutAGroupIsNewForTwoDays(t *testing.T) {
	const day = 24 * time.Hour
	c := clustertest.New(t, Command)
	withoutImage(c, "fresh-0", 40*time.Second)
	withoutImage(c, "young-0", 2*day-time.Minute)
	withoutImage(c, "old-0", 2*day+time.Minute)
	for name, pod := range map[string]struct {
		age      time.Duration
		restarts int32
	}{"old-loop": {30 * day, 8000}, "new-loop": {30 * day, 5}, "quick-loop": {day, 8000}} {
		p := c.Pod(name, pod.age, false)
		c.End(p, 1, time.Second, "bye").RestartCount = pod.restarts
		p.Status.Conditions[0].LastTransitionTime.Time = clustertest.Now.Add(-time.Second) // it is ready in each run
	}
	const want = "pod/new-loop pod/quick-loop statefulset/fresh statefulset/young"
	if got := cards(pageAt(c, pages.FilterPath("is:new"))); got != want {
		t.Errorf("is:new selects the cards %q, want %q", got, want)
	}
}

func TestCardOfAnOldGroupIsNotNew(t *testing.T) {
	c := outage(t)
	c.Groups[0].Status.FirstTime.Time = clustertest.Now.Add(-30 * 24 * time.Hour)
	if got := cards(pageAt(c, pages.FilterPath("is:new"))); got != "pod/db statefulset/mail" {
		t.Errorf("is:new selects the cards %q, want all but statefulset/pay", got)
	}
}

// withOOMKills adds pod/hog, which is killed in a loop, and an old group of such kills to outage.
func withOOMKills(t *testing.T) *clustertest.Cluster {
	c := outage(t)
	c.End(c.Pod("hog", time.Hour, false), 137, 3*time.Second, "").LastTerminationState.Terminated.Reason = "OOMKilled"
	groupOf(c, clustertest.OOMKill.Record(c.Crash("resize", 5*time.Hour, clustertest.Limited)))
	return c
}

func TestFilterFindsTheStatusesOfKubectl(t *testing.T) {
	c := withOOMKills(t)
	c.Pods["pay-0"].Status.ContainerStatuses[0].RestartCount = 4 // it runs between two crashes
	setup := c.Pod("setup", time.Hour, false)
	c.End(setup, 1, 4*time.Second, "")
	setup.Status.InitContainerStatuses, setup.Status.ContainerStatuses = setup.Status.ContainerStatuses, nil
	for filter, want := range map[string]struct{ cards, groups string }{
		"OOMKilled":                  {"pod/hog", "1 crash in 1 group of 2"},
		"CrashLoopBackOff":           {"pod/db pod/hog pod/setup statefulset/pay", "0 groups"},
		"Init:CrashLoopBackOff":      {"pod/setup", "0 groups"},
		"CreateContainerConfigError": {"statefulset/mail", "0 groups"},
	} {
		page := pageAt(c, pages.FilterPath(filter))
		if got := cards(page); got != want.cards {
			t.Errorf("the filter %q selects the cards %q, want %q", filter, got, want.cards)
		}
		expectTexts(t, page, want.groups, "!No crash matches")
	}
}

const matchingFailures = "Failures that match the filter"

func TestOnlyCardsHaveTheHeadingOfAFilter(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Pod("healthy", time.Hour, true)
	expectTexts(t, pageAt(c, pages.FilterPath("is:active")), "!"+matchingFailures, "0 of 1 workload in shop fail now")
	c = outage(t)
	expectTexts(t, pageAt(c, pages.FilterPath("is:active")), matchingFailures)
	expectTexts(t, pageAt(c, pages.FilterPath("import-7")), "!"+matchingFailures, "!fail now")
}

func TestPageOfAMissingGroupNamesIt(t *testing.T) {
	c := outage(t)
	expectTexts(t, pageAt(c, pages.GroupPath("shop", "cart-0123456789")), "The crash group cart-0123456789 does not exist", "!This crash")
	expectTexts(t, pageAt(c, pages.GroupPath("shop", "<b>x")), "The crash group <b>x does not exist")
	expectTexts(t, pageAt(c, pages.CrashPath("shop", "cart")), "This crash does not exist")
}

func TestBrowserFindsCardsWithTheButtonsAndTheBox(t *testing.T) {
	c := withOOMKills(t)
	server := httptest.NewUnstartedServer(nil)
	s := pages.NewServer(dataOf(c, "shop"), server.Listener.Addr().String(), "", c.App().Now)
	server.Config.Handler = s
	server.Start()
	t.Cleanup(server.Close)
	tab := browser.OpenTab(t, s.URL(""))
	tab.Click("Only new")
	expectTexts(t, tab.Text(), matchingFailures, missingSecret)
	tab.Type("/OOMKilled")
	tab.Submit()
	expectTexts(t, tab.Text(), "pod/hog", "resize", "!"+missingSecret)

	c.Locked(func() {
		clear(c.Pods)
		c.Apps = nil
		c.Pod("healthy", time.Hour, true)
	})
	tab.Click("Crashes")
	tab.Click("Only active")
	expectTexts(t, tab.Text(), "!"+matchingFailures)

	c.Locked(func() { c.NewIncident(); c.Denied["pods"] = true })
	tab.Click("Crashes")
	const first = `document.querySelector('main > p')`
	expectTexts(t, tab.Eval(first+".innerText"), "Warning: What fails now is unknown", "role view")
	if color := tab.Eval(fmt.Sprintf("getComputedStyle(%s).backgroundColor", first)); color == "rgba(0, 0, 0, 0)" {
		t.Errorf("the warning has the background %s, want a color", color)
	}
}
