// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/plugin/clustertest"
)

// script contains the events of a rollout by their minute.
type script map[int]func(*history)

// play returns a cluster in which v2 has just been applied. Each check takes a minute of its clock.
func (s script) play(t *testing.T) (c *clustertest.Cluster, minutes *int) {
	h := newHistory(deployment).version("v1", 60*day, 1).version("v2", 0, 2).crashIn("old", "v1", daily...)
	h.target = "v2"
	c = h.cluster(t)
	minutes = new(0)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if path.Base(r.URL.Path) == "replicasets" {
			*minutes++
			h.now = h.now.Add(minute)
			if event := s[*minutes]; event != nil {
				event(h)
			}
			c.Crashes = slices.Clone(h.records)
			c.Groups = groupsOf(h.records, h.created, h.now)
		}
		w.Header().Set("Date", h.now.Format(http.TimeFormat))
		return h.serve(w, r)
	}
	return c, minutes
}

func startPod(h *history) { h.runs("v2", 1, 0) }

func crashPod(function string) func(*history) {
	return func(h *history) {
		h.pods[0].crashed = h.now
		h.records = append(h.records, h.record(h.pods[0], function, h.now))
	}
}

func TestWaitEndsAsSoonAsTheResultIsFinal(t *testing.T) {
	pending := func(h *history) { h.runs("v2", 1, 0).pods[len(h.pods)-1].status = object{"containerStatuses": nil} }
	ready := func(h *history) { h.pods[len(h.pods)-1].status = nil }
	unrecorded := func(h *history) { h.pods[0].crashed = h.now }
	exit := func(h *history) {
		h.pods[0].crashed = h.now
		h.pods[0].exitCode = 1
	}
	undo := func(h *history) {
		h.apply("v1")
		h.runs("v1", 1, 0)
	}
	for name, test := range map[string]struct {
		script
		code, minutes int
		text          string
	}{
		"good":            {script{2: startPod}, 0, 7, "no crash in 5 minutes"},
		"second pod":      {script{1: startPod, 3: startPod}, 0, 8, "2 new pods"},
		"scaled up later": {script{7: startPod, 11: startPod}, 0, 12, "2 new pods"},
		"pod at timeout":  {script{7: startPod, 9: pending, 11: ready}, 0, 14, "2 new pods"},
		"late crash":      {script{1: startPod, 4: crashPod("parse")}, 8, 4, "crashes in parse"},
		"late record":     {script{1: startPod, 6: unrecorded, 7: crashPod("parse")}, 8, 7, "crashes in parse"},
		"known crashes":   {script{1: startPod, 2: crashPod("old"), 5: crashPod("old")}, 0, 7, "no new crash"},
		"fails and runs":  {script{1: startPod, 2: exit}, 0, 7, "no crash"},
		"loop":            {script{1: startPod, 2: func(h *history) { h.fails(1, 3).exits(1) }}, 8, 2, "exit code 1"},
		"unrecorded loop": {script{1: startPod, 2: func(h *history) { h.fails(1, 3) }}, 1, 3, "crash loop"},
		"no pod":          {script{}, 4, 10, "has no pod of the new version"},
		"pending pod":     {script{1: startPod, 2: pending}, 4, 10, "not all new pods of deployment/web are ready"},
		"rolled back":     {script{1: startPod, 2: undo}, 1, 2, "version v1 has replaced v2"},
	} {
		t.Run(name, func(t *testing.T) {
			c, minutes := test.play(t)
			c.Expect(test.code, []string{test.text}, "gate", "deployment/web", "--wait=5m")
			c.Lock()
			defer c.Unlock()
			if *minutes != test.minutes {
				t.Errorf("gate has ended after %d minutes, want %d", *minutes, test.minutes)
			}
		})
	}
}

func TestKnownCrashDoesNotExcuseAPodThatNeverWorks(t *testing.T) {
	unready := func(h *history) {
		h.fails(139, 2, func(c, _ object) { c["state"] = object{"running": object{}} })
	}
	loop := func(others ...object) func(*history) {
		return func(h *history) {
			h.crashIn("old", "v1", every(5*minute, 5*day, hour)...)
			h.fails(139, 3, func(c, p object) { p["containerStatuses"] = append(others, c) })
		}
	}
	noImage := object{"name": "other", "state": object{"waiting": object{"reason": "ImagePullBackOff"}}}
	for name, test := range map[string]struct {
		then func(*history)
		code int
	}{
		"never ready":                  {unready, 4},
		"known loop":                   {loop(), 0},
		"known loop and missing image": {loop(noImage), 4},
	} {
		t.Run(name, func(t *testing.T) {
			c, _ := script{1: startPod, 2: crashPod("old"), 3: test.then}.play(t)
			c.Expect(test.code, nil, "gate", "deployment/web", "--wait=2m", "--timeout=5m")
		})
	}
}

func TestWaitDoesNotPassIfNoPodLasts(t *testing.T) {
	evict := func(h *history) {
		h.pods[len(h.pods)-1].status = object{"phase": "Failed"}
		startPod(h)
	}
	c, _ := script{1: startPod, 4: evict, 7: evict, 10: evict, 13: evict}.play(t)
	c.Expect(4, []string{"no new pod of deployment/web has stayed ready for 5 minutes"}, "gate", "deployment/web", "--wait=5m")
}

func TestWaitSaysOnceWhatIsMissing(t *testing.T) {
	c, _ := script{}.play(t)
	c.Expect(4, nil, "gate", "deployment/wbe", "--wait=5m")
	if want := "waiting: deployment/wbe does not exist"; strings.Count(c.Err.String(), want) != 1 {
		t.Errorf("gate prints %q, want %q once", &c.Err, want)
	}
}

func TestWaitRejectsWrongTimes(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Expect(2, []string{"--timeout requires --wait"}, "gate", "deployment/web", "--timeout=1m")
	c.Expect(2, []string{"must not be negative"}, "gate", "deployment/web", "--wait=-1m")
}

func TestWaitSurvivesFewServerErrors(t *testing.T) {
	for failures, code := range map[int]int{1: 0, maxServerErrors + 1: 1} {
		c, minutes := script{1: startPod}.play(t)
		serve := c.Serve
		c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
			if *minutes >= 3 && *minutes < 3+failures && path.Base(r.URL.Path) == "pods" {
				clustertest.Refuse(w, apierrors.NewInternalError(errors.New("etcdserver: leader changed")))
				return true
			}
			return serve(w, r)
		}
		c.Expect(code, []string{"retrying: "}, "gate", "deployment/web", "--wait=5m")
	}
}

func TestWaitDoesNotPassNewFailuresThatContinue(t *testing.T) {
	for name, test := range map[string]struct {
		failures, code int
		earlier        []time.Duration
		text           string
	}{
		"continue":  {20, 4, nil, "has not recovered in time: container app"},
		"recover":   {3, 0, nil, "has restarted, and can fail again"},
		"are known": {20, 0, daily, "passes, but"},
	} {
		t.Run(name, func(t *testing.T) {
			s := script{1: func(h *history) { h.runs("v2", 1, 0).installed(41*day).exits(1, test.earlier...) }}
			for i := 1; i <= test.failures; i++ {
				s[i+1] = func(h *history) { h.readyAgain(1, i, 20*time.Second) }
			}
			c, _ := s.play(t)
			c.Expect(test.code, []string{test.text}, "gate", "deployment/web", "--wait=10s", "--timeout=5m")
		})
	}
}
