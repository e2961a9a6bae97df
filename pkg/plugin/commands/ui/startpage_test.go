// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/test/browser"
)

const missingSecret = `secret "smtp" not found`

// outage returns a cluster in which statefulset/mail cannot start, statefulset/pay crashes with a
// record, pod/db crashes without one, and the pod import-7 has failed.
func outage(t *testing.T) *clustertest.Cluster {
	c := clustertest.New(t, Command)
	mail := c.Pod("mail-0", time.Hour, false)
	mail.OwnerReferences = clustertest.OwnedBy("StatefulSet", "mail")
	mail.Labels = map[string]string{"app": "mail"}
	mail.Status.Phase = corev1.PodPending
	mail.Status.ContainerStatuses[0].State = corev1.ContainerState{
		Waiting: &corev1.ContainerStateWaiting{Reason: "CreateContainerConfigError", Message: missingSecret},
	}
	c.Restarted(time.Minute, "FATAL no rates")
	c.Apps = map[string]any{"statefulsets": []appsv1.StatefulSet{{ObjectMeta: clustertest.Meta("pay", time.Hour)}}}
	groupOf(c, c.Exit("pay-0", time.Minute, "FATAL no rates"))
	c.Groups[0].Status.Versions = nil
	c.End(c.Pod("db", time.Hour, false), 1, time.Second, "FATAL: the disk is full")
	failed := c.Pod("import-7", time.Hour, false)
	status := c.End(failed, 2, 2*time.Minute, "bye")
	status.State, status.LastTerminationState = status.LastTerminationState, corev1.ContainerState{}
	failed.Spec.RestartPolicy = corev1.RestartPolicyNever
	failed.Status.Phase = corev1.PodFailed
	return c
}

var cardSubject = regexp.MustCompile(`class="failure">(?:<span.*?</span>)?<p[^>]*><[^>]*>([^<]*)`)

// cards returns the workloads with which the cards of a page begin, sorted.
func cards(page string) string {
	var workloads []string
	for _, m := range cardSubject.FindAllStringSubmatch(page, -1) {
		workloads = append(workloads, m[1])
	}
	slices.Sort(workloads)
	return strings.Join(workloads, " ")
}

// expectTexts checks that a page has some texts. It must lack those that begin with "!".
func expectTexts(t *testing.T, page string, texts ...string) {
	t.Helper()
	shown := browser.Page{HTML: page}.Text()
	for _, text := range texts {
		if text, unwanted := strings.CutPrefix(text, "!"); strings.Contains(shown, text) == unwanted {
			t.Errorf("the page has %q: %t, want %t:\n%s", text, unwanted, !unwanted, shown)
		}
	}
}

const allCards = "pod/db statefulset/mail statefulset/pay"

func TestSelectedWorkloadKeepsItsCard(t *testing.T) {
	c := outage(t)
	for _, arg := range []string{"statefulset/mail", "mail", "-lapp=mail"} {
		_, page := browse(c, arg)
		if got := cards(page); got != "statefulset/mail" {
			t.Errorf("ui %s has the cards %q, want statefulset/mail", arg, got)
		}
		expectTexts(t, page, "1 of 1 selected workload in shop fails now", missingSecret, "No crash is recorded.", "!import-7")
	}
}

func TestSelectedWorkloadKeepsItsCause(t *testing.T) {
	c := clustertest.New(t, Command)
	replay(c, "edited-database")
	_, page := browse(c, "deployment/billing")
	expectTexts(t, page, "statefulset/warehouse", "These fail to reach it", "deployment/billing :")
}

func TestSelectedReplicaSetKeepsTheCardOfItsDeployment(t *testing.T) {
	c := outage(t)
	p := c.RollingUpdate().New
	c.End(p, 1, time.Second, "FATAL")
	if _, page := browse(c, "rs/"+p.OwnerReferences[0].Name); cards(page) != "deployment/cart" {
		t.Errorf("the page has the cards %q, want deployment/cart", cards(page))
	}
}

func TestCardsRemainWithoutTheCoredumpAPI(t *testing.T) {
	usual := groupsTimeout
	t.Cleanup(func() { groupsTimeout = usual })
	for warning, fail := range map[string]func(*clustertest.Cluster, http.ResponseWriter, *http.Request){
		"the store is down. An administrator can check": func(_ *clustertest.Cluster, w http.ResponseWriter, _ *http.Request) {
			clustertest.Refuse(w, apierrors.NewServiceUnavailable("the store is down"))
		},
		"does not have the coredump API": func(_ *clustertest.Cluster, w http.ResponseWriter, r *http.Request) {
			http.NotFound(w, r)
		},
		"has not answered in time": func(c *clustertest.Cluster, _ http.ResponseWriter, r *http.Request) {
			c.Unlock()
			defer c.Lock()
			<-r.Context().Done()
		},
	} {
		if groupsTimeout = usual; strings.Contains(warning, "in time") {
			groupsTimeout = 50 * time.Millisecond
		}
		c := outage(t)
		c.Apps = nil
		delete(c.Pods, "pay-0")
		delete(c.Pods, "db")
		delete(c.Pods, "import-7")
		c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
			own := strings.Contains(r.URL.Path, "coredump.example.io")
			if own {
				fail(c, w, r)
			}
			return own
		}
		c.Denied["list coredumps"] = strings.Contains(warning, "does not have") // no role then has it
		for _, arg := range []string{"-nshop", "sts/mail", "mail", "pod/mail-0"} {
			_, page := browse(c, arg)
			expectTexts(t, page, "Warning: The crashes cannot be read", warning, missingSecret, "!No crash", "!0 crashes")
		}
	}
}

func TestLinkRemovesTheTimeLimitOfTheGroups(t *testing.T) {
	usual := groupsTimeout
	t.Cleanup(func() { groupsTimeout = usual })
	groupsTimeout = 0
	c := outage(t)
	expectTexts(t, pageAt(c, linkIn(t, firstPage(c), "without a time limit")), "1 crash in 1 group", "!Warning")
}

func TestFilterFindsWhatThePageShows(t *testing.T) {
	c := outage(t)
	c.Groups[0].Status.Nodes[0].Name = "Node-Seven"
	for filter, want := range map[string]struct {
		cards string
		texts []string
	}{
		"is:active":             {allCards, []string{"import-7"}},
		"IS:NEW":                {allCards, []string{"!import-7"}},
		"SMTP":                  {"statefulset/mail", []string{"!No crash matches"}},
		"mail":                  {"statefulset/mail", []string{"!No crash matches"}},
		"statefulset/mail:":     {"statefulset/mail", nil},
		"import-7":              {"", []string{"Failed pods without an owner: import-7", "!No crash matches"}},
		"node-seven":            {"statefulset/pay", []string{"1 crash in 1 group"}},
		"Namespace:Shop  disk":  {"pod/db", nil},
		"namespace:other":       {"", []string{"No crash matches", "!import-7"}},
		"failure":               {"", []string{"No crash matches"}}, // only the markup has this word
		"recent namespace:shop": {"", []string{"1 crash in 1 group"}},
	} {
		page := pageAt(c, pages.FilterPath(filter))
		if got := cards(page); got != want.cards {
			t.Errorf("the filter %q selects the cards %q, want %q", filter, got, want.cards)
		}
		expectTexts(t, page, want.texts...)
	}
}

func TestNoFilterHidesWhatCouldNotBeRead(t *testing.T) {
	c := clustertest.New(t, Command)
	replay(c, "edited-database")
	c.Denied["services"] = true
	for _, filter := range []string{"is:new", "is:active", "zebra"} {
		expectTexts(t, pageAt(c, pages.FilterPath(filter)), "Could not read: Services")
	}
}

func TestButtonsAddToTheFilter(t *testing.T) {
	c := outage(t)
	path := pages.FilterPath("namespace:shop pay")
	for _, label := range []string{"Only new", "Only active", "Only new"} {
		path = linkIn(t, pageAt(c, path), label)
	}
	if got, _ := url.QueryUnescape(path); got != "?filter=namespace:shop pay is:new is:active" {
		t.Errorf("the buttons lead to %q, want all words once", got)
	}
}

func TestCardsOfAllNamespacesNameTheirs(t *testing.T) {
	c := clustertest.New(t, Command)
	incident := c.NewIncident()
	for _, namespace := range []string{"shop", "staging"} {
		p := c.Pod("checkout", time.Hour, false)
		c.End(p, 1, time.Second, "")
		p.Namespace = namespace
		incident.Objects["pods"] = append(incident.Objects["pods"], p)
	}
	s := pages.NewServer(dataOf(c, ""), "127.0.0.1:1", "", c.App().Now)
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, s.URL(pages.FilterPath("checkout")), nil))
	expectTexts(t, w.Body.String(), "namespace shop pod/checkout", "namespace staging pod/checkout")
}

func TestOnlyAWorkloadWithGroupsHasALink(t *testing.T) {
	c := outage(t)
	c.Groups[0].Status.LastTime.Time = clustertest.Now.Add(-48 * time.Hour) // it does not explain the card
	page := firstPage(c)
	if !strings.Contains(page, "<b>pod/db</b>") {
		t.Errorf("want pod/db without a link:\n%s", page)
	}
	expectTexts(t, pageAt(c, linkIn(t, page, "statefulset/pay")), "1 crash in 1 group")
}

func TestCountsOfALoopHaveAMark(t *testing.T) {
	c := outage(t)
	s := &c.Groups[0].Status
	s.Count = 11
	expectTexts(t, firstPage(c), "11 crashes", "!+")
	marked := func() {
		t.Helper()
		expectTexts(t, firstPage(c), "new 11+ crashes,", "11+ crashes in 1 group", "+ marks a crash loop")
		if page := pageAt(c, pages.FilterPath("pay")); !strings.Contains(page, `"total">11+<`) {
			t.Errorf("the row lacks the mark:\n%s", page)
		}
	}
	s.RepeatsDueTime = new(metav1.NewTime(clustertest.Now.Add(time.Minute)))
	marked()
	s.RepeatsDueTime = nil
	c.Pods["pay-0"].Status.ContainerStatuses[0].RestartCount = 20
	marked()
}

func TestBrowserKeepsTheBoxTheRowsAndTheAgeInStep(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Group("checkout-1", "bug_17", 3, time.Hour)
	c.Group("checkout-2", "bug_21", 3, time.Hour)
	server := httptest.NewUnstartedServer(nil)
	s := pages.NewServer(dataOf(c, "shop"), server.Listener.Addr().String(), "", c.App().Now)
	server.Config.Handler = s
	server.Start()
	t.Cleanup(server.Close)
	tab := browser.OpenTab(t, s.URL(""))
	expect := func(box string, texts ...string) {
		t.Helper()
		if got := tab.Eval("document.getElementById('filter').value"); got != box {
			t.Errorf("the box has %q, want %q", got, box)
		}
		expectTexts(t, tab.Text(), texts...)
	}
	tab.Type("/bug_17")
	tab.Submit()
	expect("bug_17", "bug_17", "!bug_21")
	tab.Type("/bug_21")
	tab.Submit()
	expect("bug_21", "bug_21", "!bug_17")
	tab.Back()
	expect("bug_17", "bug_17", "!bug_21")
	tab.Back()
	expect("", "bug_17", "bug_21", "read at 21 Nov 2026 04:20 UTC (just now)")

	tab.Eval("(later => Date.now = () => later)(Date.now() + 3.5 * 3600e3)")
	tab.Eval("document.dispatchEvent(new Event('visibilitychange'))")
	expect("", "read at 21 Nov 2026 04:20 UTC (3 hours ago)")
}
