// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/test/required"
)

func TestThinningChangesNoAnswer(t *testing.T) {
	const histories = 30
	seen := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+histories; seed++ {
		random := rand.New(rand.NewPCG(seed, 0))
		l := newLoops(random)
		all := l.observe(t, 0)
		thinned := l.observe(t, oneOf(random, 1, 20))
		seen["removed records"] += len(all.crashes) - len(thinned.crashes)
		for _, since := range []time.Duration{100 * day, minute, 10 * minute, hour, 3 * hour, 5 * hour, 12 * hour, 30 * hour} {
			name := fmt.Sprintf("seed %d, --since=%v", seed, since)
			want := l.check(t, all, since)
			got := l.check(t, thinned, since)
			l.compareWithTruth(t, name, want)
			l.compareWithTruth(t, name+", thinned", got)
			hasEarlier := l.rolledBack || want.Since.After(l.progressed)
			for i := range min(len(got.Crashes), len(want.Crashes)) {
				g, w := &got.Crashes[i], &want.Crashes[i]
				seen[string(g.Kind)]++
				if hasEarlier && l.now.Sub(want.Since.Time) > 3*hour && g.CountIsMinimum && g.Count <= w.Count && g.Pods <= w.Pods {
					seen["minimum"]++
					if g.Pods < w.Pods {
						seen["fewer pods"]++
						got.Message = want.Message
					}
					g.Count = w.Count
					g.Pods = w.Pods
					g.CountIsMinimum = w.CountIsMinimum
				}
			}
			if got, want := marshal(t, got), marshal(t, want); got != want {
				t.Fatalf("%s: with thinning, the result is\n%s, want\n%s", name, got, want)
			}
		}
	}
	t.Log(seen)
	for _, what := range []string{"removed records", "minimum", string(New), string(Worse), string(Known)} {
		if seen[what] == 0 {
			t.Errorf("the histories contain %v, want also %s", seen, what)
		}
	}
}

func marshal(t *testing.T, r *Result) string {
	data, err := json.Marshal(r)
	required.NoError(t, err)
	return string(data)
}

// check returns the result of gate with --since.
func (l *loops) check(t *testing.T, o observation, since time.Duration) *Result {
	serve := func(w http.ResponseWriter, r *http.Request) { l.serve(w, r) }
	client, err := kubernetes.NewForConfig(&rest.Config{Host: "127.0.0.1", QPS: -1, Transport: transport(serve)})
	required.NoError(t, err)
	all, err := rollout.Read(t.Context(), client, "shop")
	required.NoError(t, err)
	pods, err := client.CoreV1().Pods("shop").List(t.Context(), metav1.ListOptions{LabelSelector: all[0].RevisionLabel + "=" + all[0].Current.Revision})
	required.NoError(t, err)
	c := check{workload: all[0], groups: o.groups, pods: pods.Items, crashes: o.crashes, since: l.now.Add(-since), now: l.now}
	return c.result()
}

// compareWithTruth checks that a result contains each bug with a crash in its time, and counts no
// other crashes. Counts are exact, except for the last two minutes, or say that they are not.
func (l *loops) compareWithTruth(t *testing.T, name string, r *Result) {
	t.Helper()
	for group, times := range l.truth {
		count := func(since time.Time) int64 {
			return int64(len(slices.DeleteFunc(slices.Clone(times), since.After)))
		}
		want := count(r.Since.Time)
		i := slices.IndexFunc(r.Crashes, func(c Crash) bool { return c.Group == group })
		if i < 0 {
			if want > 0 {
				t.Errorf("%s: the result lacks %s, want its %d crashes", name, group, want)
			}
			continue
		}
		got := r.Crashes[i]
		tooFew := !got.CountIsMinimum && got.Count < want-count(l.now.Add(-2*minute))
		if got.Count > want || tooFew {
			t.Errorf("%s: %s has %d crashes (minimum: %t), want %d", name, group, got.Count, got.CountIsMinimum, want)
		}
	}
}
