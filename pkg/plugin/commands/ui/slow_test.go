// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
)

// slowPage is like pageAt, for a server with delays. It also returns the simulated time.
func slowPage(t *testing.T, c *clustertest.Cluster, delay clustertest.Delays, path string) (page string, took time.Duration) {
	t.Helper()
	took = c.Slowly(t, delay, func(*testing.T) { page = pageAt(c, path) })
	return page, took
}

// expectWait checks the simulated time of a page.
func expectWait(t *testing.T, took, limit time.Duration) {
	t.Helper()
	if took > limit {
		t.Errorf("the page takes %v, want at most %v", took, limit)
	}
}

const podsUnknown = `<p class="warning">Warning: What fails now is unknown`

func TestPageAppearsIfTheListOfPodsHangs(t *testing.T) {
	page, took := slowPage(t, outage(t), clustertest.Delay(clustertest.Never, "/pods"), "")
	expectWait(t, took, 20*time.Second)
	expectTexts(t, page, "list pods: no answer for 20s", "1 crash in 1 group", "!fail now", "!role view")
	if !strings.HasPrefix(strings.TrimPrefix(page, `<h1 class="hidden">Crashes</h1>`), podsUnknown) {
		t.Errorf("the page must begin with the warning:\n%s", page)
	}
}

func TestPageAppearsIfAnotherListHangs(t *testing.T) {
	for path, part := range map[string]string{"/services": "Services", "/jobs": "Jobs"} {
		page, took := slowPage(t, outage(t), clustertest.Delay(clustertest.Never, path), "")
		expectWait(t, took, 20*time.Second)
		if want := `"warning">Could not read: ` + part + " (no answer in time)"; cards(page) != allCards || !strings.Contains(page, want) {
			t.Errorf("want all cards and %s in\n%s", want, page)
		}
	}
}

func TestPagesWithoutADeadlineAppearIfAListHangs(t *testing.T) {
	for _, list := range []string{"/pods", "/deployments"} {
		for _, path := range []string{"?wait=true", pages.GroupPath("shop", "preview0-1")} {
			c := clustertest.New(t, Command)
			c.DeletedWorkloads(1)
			page, took := slowPage(t, c, clustertest.Delay(clustertest.Never, list), path)
			expectWait(t, took, 2*time.Minute)
			expectTexts(t, page, "parse")
		}
	}
}

func TestFailedListOfPodsIsAWarning(t *testing.T) {
	for advice, err := range map[string]error{
		"with the role view": apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("no")),
		"!role view":         apierrors.NewInternalError(errors.New("etcd is down")),
	} {
		c := clustertest.New(t, Command)
		c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, "/pods") {
				clustertest.Refuse(w, err)
			}
			return strings.HasSuffix(r.URL.Path, "/pods")
		}
		for _, filter := range []string{"", "is:new"} {
			page := pageAt(c, pages.FilterPath(filter))
			expectTexts(t, page, advice, err.Error())
			if !strings.Contains(page, podsUnknown) {
				t.Errorf("want %s in\n%s", podsUnknown, page)
			}
		}
	}
}

// manyFailures returns the cluster of outage, with 20 further pods that crash and one that is not
// ready.
func manyFailures(t *testing.T) *clustertest.Cluster {
	c := outage(t)
	delete(c.Pods, "import-7")
	for i := range 20 {
		c.End(c.Pod(fmt.Sprint("worker-", i), time.Hour, false), 1, time.Duration(2+i)*time.Second, fmt.Sprint("FATAL: job ", i, " is bad"))
	}
	c.Pod("cache", time.Hour, false)
	return c
}

func TestLogsAndEventsThatHangCostOneWait(t *testing.T) {
	hangs := func(r *http.Request) time.Duration {
		if strings.Contains(r.URL.Path, "/podcrashes/") {
			return 0
		}
		return clustertest.Delay(clustertest.Never, "/log", "/events")(r)
	}
	page, took := slowPage(t, manyFailures(t), hangs, "")
	expectWait(t, took, 15*time.Second)
	expectTexts(t, page, "Could not read: Events, logs (no answer in time)", missingSecret, "log: FATAL no rates", "pod/worker-19")

	// The stored log, and the log and the Events of a failed pod, get some further seconds.
	page, took = slowPage(t, outage(t), clustertest.Delay(clustertest.Never, "/log", "/events"), "")
	expectWait(t, took, 26*time.Second)
	expectTexts(t, page, "Could not read: Events, logs (no answer in time)", missingSecret, "import-7")
}

func TestEventsThatHangCostNoSlowLog(t *testing.T) {
	page, _ := slowPage(t, manyFailures(t), func(r *http.Request) time.Duration {
		return clustertest.Delay(clustertest.Never, "/events")(r) + clustertest.Delay(10*time.Second, "/log")(r)
	}, "")
	expectTexts(t, page, "Could not read: Events (no", "the disk is full", "job 0 is bad", "job 19 is bad", "serving in cache")
}

func TestFilterSaysThatItLacksLogLines(t *testing.T) {
	c := clustertest.New(t, Command)
	groupOf(c, c.Exit("pay-0", time.Minute, "FATAL no rates"))
	c.Apps = map[string]any{"statefulsets": []appsv1.StatefulSet{{ObjectMeta: clustertest.Meta("pay", time.Hour)}}}
	const note = "has not searched all log lines"
	slow := clustertest.Delay(2*time.Second, "/log")
	page, _ := slowPage(t, c, slow, pages.FilterPath("rates"))
	expectTexts(t, page, note, "!No crash matches")
	page, _ = slowPage(t, c, slow, linkIn(t, page, "Wait for them"))
	expectTexts(t, page, "FATAL no rates", "1 crash in 1 group", "!"+note)
	for _, filter := range []string{"", "is:new namespace:shop"} {
		page, _ = slowPage(t, c, slow, pages.FilterPath(filter))
		expectTexts(t, page, "1 crash in 1 group", "!"+note)
	}
	page, _ = slowPage(t, c, clustertest.Delay(0), pages.FilterPath("zebra"))
	expectTexts(t, page, "No crash matches", "!"+note)
}

// threeCrashes adds a group, and returns the path of its second crash.
func threeCrashes(c *clustertest.Cluster) string {
	for _, age := range []time.Duration{3 * time.Hour, 2 * time.Hour, time.Hour} {
		c.Exit("pay-0", age, "bye")
	}
	groupOf(c, &c.Crashes[0])
	return pages.CrashPath("shop", c.Crashes[1].Name)
}

func TestSlowPageKeepsThePreviousAndTheNextCrash(t *testing.T) {
	c := clustertest.New(t, Command)
	path := threeCrashes(c)
	page, _ := slowPage(t, c, clustertest.Delay(2*time.Second, ""), path)
	expectTexts(t, page, "Previous crash", "Next crash", "!in time")

	page, took := slowPage(t, c, clustertest.Delay(clustertest.Never, "/crashgroups/"+c.Groups[0].Name), path)
	expectWait(t, took, 3*time.Second)
	expectTexts(t, page, "exit code 3", "The previous and the next crash have not been found in time.")
}

func TestSlowPageHasOneTime(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := c.Exit("pay-0", 10*time.Second, "bye").Name
	c.Exit("pay-0", 15*time.Second, "bye")
	group := groupOf(c, &c.Crashes[0]).Name
	c.Pod("cache", 5*time.Second, false).Status.ContainerStatuses[0].State = corev1.ContainerState{
		Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull"},
	}
	for path, ages := range map[string][]int{
		pages.CrashPath("shop", crash): {10, 15}, pages.GroupPath("shop", group): {10, 15}, "": {5, 10, 15},
	} {
		now := clustertest.Now
		c.Serve = func(w http.ResponseWriter, _ *http.Request) bool { // each request takes a second
			now = now.Add(time.Second)
			w.Header().Set("Date", now.Format(http.TimeFormat))
			return false
		}
		d := dataOf(c, "shop")
		s := pages.NewServer(d, "127.0.0.1:1", "", d.Now)
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, s.URL(path), nil))
		page := w.Body.String()
		read, _ := time.Parse(time.RFC3339, regexp.MustCompile(`datetime="([^"]*)`).FindStringSubmatch(page)[1])
		var want []string
		for _, age := range ages {
			want = append(want, fmt.Sprint(age+int(read.Sub(clustertest.Now).Seconds()), " seconds"))
		}
		var got []string
		for _, m := range regexp.MustCompile(`(\d+ seconds) ago|start, for (\d+ seconds)`).FindAllStringSubmatch(page, -1) {
			got = append(got, m[1]+m[2])
		}
		if len(got) == 0 || slices.ContainsFunc(got, func(age string) bool { return !slices.Contains(want, age) }) {
			t.Errorf("the page %q has the ages %q, want only those at the time of its header: %q", path, got, want)
		}
	}
}
