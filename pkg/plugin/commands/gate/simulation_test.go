// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/test/required"
)

// The figures in docs/performance.md are the sums for the seeds 700000, 800000 and 900000, which
// were not used to develop gate.
var firstSeed = flag.Uint64("first-seed", 0, "the seed of the first simulated history")

func TestSimulatedHistories(t *testing.T) {
	required.NotQuick(t, "is slow")
	const histories = 10000
	var current *team
	client, err := kubernetes.NewForConfig(&rest.Config{Host: "127.0.0.1", QPS: -1, Transport: transport(func(w http.ResponseWriter, r *http.Request) {
		current.serve(w, r)
	})})
	required.NoError(t, err)
	codes := map[string]map[int]int{} // by truth
	for seed := *firstSeed; seed < *firstSeed+histories; seed++ {
		current = newTeam(seed)
		o := current.observe()
		all, err := rollout.Read(t.Context(), client, "shop")
		required.NoError(t, err)
		pods, err := client.CoreV1().Pods("shop").List(t.Context(), metav1.ListOptions{LabelSelector: all[0].RevisionLabel + "=" + all[0].Current.Revision})
		required.NoError(t, err)
		c := check{workload: all[0], groups: o.groups, pods: pods.Items, crashes: o.crashes, since: o.since, now: current.now}
		r := c.result()
		code := r.exitCode(false)
		isNew := slices.ContainsFunc(o.groups, func(g v1alpha1.CrashGroup) bool { return c.timeline.Introduces(&g) })
		if o.since.IsZero() && isNew != (code == 8) {
			t.Fatalf("seed %d: exit code %d, but Introduces is %t; want that lists and gate agree", seed, code, isNew)
		}
		if codes[o.truth] == nil {
			codes[o.truth] = map[int]int{}
		}
		codes[o.truth][code]++
		if code == 1 && !strings.Contains(r.Message, " because ") {
			t.Errorf("seed %d: exit code 1 with %q, want a reason", seed, r.Message)
		}
		if o.truth == bad && code == 0 && codes[bad][0] <= 5 {
			t.Errorf("seed %d: a bad version passes: %s\n%s", seed, r.Message, current.describe())
		}
	}
	t.Logf("exit codes: %v", codes)
	stopped := codes[quiet][1] + codes[quiet][8] + codes[known][1] + codes[known][8]
	if good := stopped + codes[quiet][0] + codes[known][0]; stopped*50 >= good {
		t.Errorf("%d of %d good versions do not pass, want fewer than 2 %%", stopped, good)
	}
	// By chance, the crashes of an old bug can look like proof.
	if c := codes[unprovable]; (c[0]+c[8])*20 > c[1] {
		t.Errorf("without evidence, the exit codes are %v; want 1 for more than 95 %%", c)
	}
	if codes[bad][8] < histories/10 || codes[known][0] < histories/50 {
		t.Error("want at least 10 % bad versions that are stopped, and 2 % good ones that pass with a crash")
	}
}

// What the version that is rolled out has done.
const (
	bad        = "new crash"
	early      = "new crash only before --since" // any exit code is right
	quiet      = "no crash"
	known      = "old crash"
	unprovable = "old crash without evidence" // see team.unprovable
)

// observation is what the API of coredump returns, and the truth.
type observation struct {
	groups  []v1alpha1.CrashGroup
	crashes []v1alpha1.PodCrash // of the current version
	since   time.Time
	truth   string
}

// observe installs coredump at some time before the last rollout, and records the crashes.
func (t *team) observe() observation {
	installed := oneOf(t.random, t.created, t.rollout.Add(-t.between(10*time.Minute, 30*day)))
	delay := oneOf(t.random, 2*time.Minute, 10*time.Minute)
	o := observation{truth: quiet}
	if t.chance(0.3) {
		o.since = t.now.Add(-oneOf(t.random, time.Minute, 10*time.Minute))
	}
	type stack struct {
		pod *pod
		bug *bug
	}
	var stacks []stack
	times := map[stack][]time.Time{}
	var recent []event
	for _, e := range t.crashes {
		s := stack{e.pod, e.bug}
		if e.at.Before(installed) {
			continue
		}
		if times[s] == nil {
			stacks = append(stacks, s)
		}
		times[s] = append(times[s], e.at)
		if e.pod.version == t.target && e.at.After(t.rollout) {
			recent = append(recent, e)
		}
	}
	order := []string{quiet, known, unprovable, early, bad}
	for _, e := range recent {
		truth := quiet
		switch counts := e.at.After(o.since); {
		case !e.bug.accepted() && counts:
			truth = bad
		case !e.bug.accepted():
			truth = early
		case counts && t.unprovable(e.bug, installed):
			truth = unprovable
		case counts:
			truth = known
		}
		o.truth = order[max(slices.Index(order, o.truth), slices.Index(order, truth))]
	}
	var records []v1alpha1.PodCrash
	for _, s := range stacks {
		r := t.record(s.pod, s.bug.name, stored(times[s], delay, t.now)...)
		if delay < 10*time.Minute {
			r.Status.RepeatDelaySeconds = int32(delay.Seconds())
		}
		records = append(records, r)
		if s.pod.version == t.target {
			o.crashes = append(o.crashes, r)
		}
	}
	o.groups = groupsOf(records, installed, t.now)
	return o
}

// unprovable reports whether the records of an old bug are those that a new one could have left:
// they begin on the first day after the installation, and their versions were in use for less than
// a day. A bug that the replaced version lacks has come back with the rollout, which is evidence.
func (t *team) unprovable(b *bug, installed time.Time) bool {
	first := t.now
	seen := map[string]bool{}
	var inUse time.Duration
	for _, e := range t.crashes {
		if e.bug != b || e.at.Before(installed) {
			continue
		}
		if e.at.Before(first) {
			first = e.at
		}
		if !seen[e.pod.version] {
			seen[e.pod.version] = true
			inUse += t.inUse[e.pod.version]
		}
	}
	return first.Sub(installed) < day && inUse < day && slices.Contains(t.bugs[t.replaced], b)
}

// stored returns the crashes of a container without the repeats that still wait on its node.
func stored(times []time.Time, delay time.Duration, now time.Time) []time.Time {
	var due time.Time // the end of the collection
	for i, at := range times {
		switch {
		case at.After(due.Add(delay)) || i > 0 && at.After(due) && times[i-1].Add(delay).Equal(due): // stored immediately
			due = at.Add(delay)
			continue
		case at.After(due):
			due = due.Add(delay)
		}
		if due.After(now) {
			return times[:i]
		}
	}
	return times
}

func (t *team) describe() string {
	s := fmt.Sprintf("%s, %d replicas, revisionHistoryLimit %d\n%s", t.kind, t.replicas, t.limit, strings.Join(t.log, "\n"))
	for _, b := range t.bugs[t.target] {
		s += fmt.Sprintf("\n%+v", *b)
	}
	return s
}

// transport serves requests without a connection.
type transport http.HandlerFunc

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	f(w, r)
	return w.Result(), nil
}
