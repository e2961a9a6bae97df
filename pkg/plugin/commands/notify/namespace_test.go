// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

func TestRetrySendsAMessageWhileAListFails(t *testing.T) {
	for _, resource := range []string{"replicasets", "podcrashes"} {
		s := newShop(t)
		s.rollOut("1.1.0")
		s.Serve = func(w http.ResponseWriter, r *http.Request) bool {
			fails := strings.HasSuffix(r.URL.Path, resource)
			if fails {
				clustertest.Refuse(w, apierrors.NewServiceUnavailable("down"))
			}
			return fails
		}
		s.crash("total", 6, 2*time.Second)
		s.notify()
		name, sent := s.notifier.takeDue(true)
		err := s.notifier.read(t.Context(), name, sent, true)
		if s.notify(); len(s.messages) != 1 {
			t.Errorf("without %s, the retry returns %v and sends %q, want one message", resource, err, s.messages)
		}
		s.notifier.update(name, func(ns *namespace) {
			ns.reading = false
			ns.failed = false
		})
		s.Locked(func() { s.Serve = nil })
		s.crash("total", 6, 10*time.Second)
		if s.notify(); len(s.messages) != 1 {
			t.Errorf("when %s can be read again, the messages are %q, want no second one", resource, s.messages)
		}
	}
}

func TestRetriesOfAJobAreNoLoop(t *testing.T) {
	s := newShop(t)
	s.exit(0, time.Second, "migrate") // makes the error a known one
	s.wait(3 * time.Hour)
	for range 6 {
		s.exit(10*time.Second, time.Second, "migrate")
	}
	s.Locked(func() {
		for i := range s.Crashes {
			s.Crashes[i].Spec.Owner = &v1alpha1.OwnerReference{Kind: "Job", Name: "migrate"}
		}
		s.count()
	})
	if s.notify(); strings.Contains(fmt.Sprint(s.messages), "loop") {
		t.Errorf("the messages are %q, want no crash loop", s.messages)
	}
}

func TestHistoryReadsALimitedNumberOfRecords(t *testing.T) {
	s := newShop(t)
	s.crash("total", 900, time.Second)
	_, err := s.notifier.History(t.Context(), "shop", "deployment/checkout", []*v1alpha1.CrashGroup{&s.Groups[0]})
	required.NoError(t, err)
	s.Locked(func() {
		if pages := strings.Count(fmt.Sprint(s.Requests), "/podcrashes"); pages > 6 {
			t.Errorf("History reads %d pages of 100 records, want at most 6", pages)
		}
	})
}

func TestAlertsHaveNoSecretAndNoMarkup(t *testing.T) {
	const secret, mention = "hunter2", "<!channel>"
	s := newShop(t)
	s.Deployment.Labels["example.com/team"] = mention
	s.rollOut("1.1.0" + mention)
	s.Sets[1].Annotations["kubernetes.io/change-cause"] = secret
	for _, pod := range []*corev1.PodSpec{&s.Deployment.Spec.Template.Spec, &s.Sets[1].Spec.Template.Spec} {
		pod.Containers[0].Args = []string{secret}
		pod.Containers[0].Env = []corev1.EnvVar{{Name: mention, Value: secret}}
	}
	s.logLine = secret
	s.crash("total"+mention, 6, 2*time.Second)
	s.loop(time.Second, 3, "checkout")
	got := fmt.Sprint(s.notifier.alerts())
	if !strings.Contains(got, "rollout:Changed") || strings.Contains(got, secret) || strings.Contains(got, mention) {
		t.Errorf("the alerts are %s, want the rollout without %s and %s", got, secret, mention)
	}
}

// takeLists returns the number of lists of a resource, and forgets all requests.
func (s *shop) takeLists(resource string) int {
	s.Lock()
	defer s.Unlock()
	n := strings.Count(fmt.Sprint(s.Requests), "/"+resource)
	s.Requests = nil
	return n
}

func TestOnlyTheRecordsOfAWorkloadThatHasCrashedAreReadAgain(t *testing.T) {
	s := newShop(t)
	s.loop(time.Hour, 2, services...)
	s.messages = nil
	s.takeLists("podcrashes")
	s.loop(time.Second, 2, "pay")
	if got := s.takeLists("podcrashes"); got != 1 {
		t.Errorf("three crashes of one workload cause %d lists of records, want one", got)
	}
	s.expect()
}

func TestSteadyLoopIsReadAtEachThirdCrash(t *testing.T) {
	s := newShop(t)
	s.loop(time.Hour, 8, "checkout")
	s.expect("Crash loop")
	s.takeLists("crashgroups")
	for range 12 {
		s.exit(time.Minute, time.Second, "checkout")
		s.notify()
	}
	if got := s.takeLists("crashgroups"); got != 4 {
		t.Errorf("12 crashes of a steady loop cause %d reads, want 4", got)
	}
}

func TestRelapseIsReportedAtItsThirdCrash(t *testing.T) {
	for _, recovery := range []time.Duration{time.Minute, 7 * time.Minute} {
		for unread := range 3 {
			s := newShop(t)
			s.loop(time.Hour, 11+unread, "checkout")
			s.expect("Crash loop")
			s.loop(recovery, 2, "checkout")
			s.expect("Crash loop")
		}
	}
}

// A new process reads everything, so it shows what the running one has skipped.
func TestSkippedReadsDelayNoAlert(t *testing.T) {
	runs := []time.Duration{time.Second, time.Second, time.Second, time.Second, 20 * time.Second, 2 * time.Minute, 7 * time.Minute}
	pauses := []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute}
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			s := newShop(t)
			s.loop(time.Hour, 2, "checkout")
			for range 30 {
				if random.IntN(15) == 0 {
					s.pod++
				}
				s.exit(pauses[random.IntN(len(pauses))], runs[random.IntN(len(runs))], "checkout")
				s.notifyTwice()
			}
		})
	}
}

func TestOutageWithMoreWorkloadsThanHistoriesKeepsTheLimitAndHidesNoRollout(t *testing.T) {
	s := newShop(t)
	many := webs(maxHistories + maxEvents)
	s.loop(time.Hour, 2, many...)
	s.expect(append(slices.Repeat([]string{"Crash loop"}, maxEvents), "Many crashes")...)
	s.update("1.1.0")
	slices.Sort(many)
	for range 3 {
		s.exit(10*time.Second, time.Second, "checkout")
		s.exit(0, time.Second, many[maxEvents:]...) // the workloads without an alert have crashed last
		s.notify()
	}
	if len(s.messages) != 1 || !strings.Contains(s.messages[0], "--to-revision=1") {
		t.Errorf("the further messages are %q, want only the bad rollout", s.messages)
	}
}
