// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

// shop is a namespace with deployment/checkout. Tests build its history step by step.
type shop struct {
	*clustertest.Cluster
	*clustertest.Rollouts
	version  string
	podStart metav1.Time
	// pod is the number of the pod that exits.
	pod int
	// observed is the time for which crashes have been recorded before clustertest.Now.
	observed time.Duration
	// due is status.repeatsDueTime of further crashes, and logLine the error of further exits.
	due      *metav1.Time
	logLine  string
	notifier *notifier
	// firing and messages are the state of a model of Alertmanager: an alert causes a message
	// unless one with the same labels has not ended yet, or it is for a plain exit.
	firing   map[string]time.Time
	messages []string
}

func newShop(t *testing.T) *shop {
	s := &shop{Cluster: clustertest.New(t, Command), observed: 60 * day, firing: map[string]time.Time{}}
	s.Rollouts = s.Deploy("checkout", 40*day)
	s.Deployment.Labels = map[string]string{"example.com/team": "payments"}
	s.Elapsed = -40 * day
	s.rollOut("1.0.0")
	s.Elapsed = 0
	s.restart()
	return s
}

func (s *shop) now() metav1.Time { return metav1.NewTime(clustertest.Now.Add(s.Elapsed)) }

func (s *shop) wait(d time.Duration) { s.Elapsed += d }

// restart replaces notify with a new process.
func (s *shop) restart() {
	a := s.App()
	*a.Config.APIServer = s.HTTP.URL
	session, err := cluster.Connect(a)
	required.NoError(s, err)
	o := options{labels: []string{"example.com/team"}, clusterName: "east", interval: -time.Second} // all is due at once
	s.notifier = newNotifier(session, o)
}

// update begins a rolling update. The new pod never becomes ready, so the old pods remain.
func (s *shop) update(version string) {
	s.Lock()
	defer s.Unlock()
	s.version = version
	s.podStart = s.now()
	s.Begin(version, version, -s.Elapsed)
}

// rollOut completes the rollout of a version, or the return to it.
func (s *shop) rollOut(version string) {
	s.update(version)
	s.Locked(func() { s.Complete(-s.Elapsed - 5*time.Second) }) // the new pods need time to become ready
}

// crash lets the two pods crash in turn, n times, each after a pause. Without a function, the
// program is stripped.
func (s *shop) crash(function string, n int, pause time.Duration) {
	s.Lock()
	defer s.Unlock()
	for range n {
		s.wait(pause)
		c := s.record("checkout", len(s.Crashes)%2)
		frame := v1alpha1.CrashFrame{Function: function, Module: "/server", Offset: "0x10", BuildID: s.version}
		c.Status.Summary = &v1alpha1.CrashSummary{Frames: []v1alpha1.CrashFrame{frame}}
		c.Status.RepeatsDueTime = s.due
		s.Crashes = append(s.Crashes, c)
	}
	s.count()
}

// record returns a crash of a pod of a Deployment, now.
func (s *shop) record(workload string, pod int) (c v1alpha1.PodCrash) {
	c.Namespace = "shop"
	c.Labels = map[string]string{"pod-template-hash": s.version}
	c.Spec.PodName = fmt.Sprint(workload, "-", pod)
	c.Name = c.Spec.PodName + ".app." + storage.NewID(s.now().Time, fmt.Sprint(len(s.Crashes)))
	c.Spec.PodStartTime = new(s.podStart)
	c.Spec.Image = workload + ":" + s.version
	c.Spec.Owner = &v1alpha1.OwnerReference{Kind: "ReplicaSet", Name: workload + "-" + s.version}
	c.Spec.Process = v1alpha1.Process{Executable: "/server", Signal: 11, SignalName: "SIGSEGV", Time: s.now()}
	return c
}

// exit lets one pod of each workload exit with code 3 after a pause and a run. Its log is stored.
func (s *shop) exit(pause, run time.Duration, workloads ...string) {
	s.Lock()
	defer s.Unlock()
	s.wait(pause + run)
	for _, workload := range workloads {
		c := s.record(workload, s.pod)
		exit := clustertest.ExitCode.Record(&c).Spec.Process.Exit
		exit.RunMilliseconds = run.Milliseconds()
		exit.RecordedSince = new(metav1.NewTime(clustertest.Now.Add(-s.observed)))
		c.Status.Log = v1alpha1.LogStored
		s.Logs[c.Name] = &v1alpha1.PodCrashLog{Lines: []string{s.logLine}}
		s.Crashes = append(s.Crashes, c)
	}
	s.count()
}

// loop lets workloads exit after a run, and then at once after each of n restarts, with the
// back-off of the kubelet. notify sees each exit.
func (s *shop) loop(run time.Duration, n int, workloads ...string) {
	s.slowLoop(run, time.Second, n, workloads...)
}

// slowLoop is like loop, but the next runs need some time to fail.
func (s *shop) slowLoop(run, next time.Duration, n int, workloads ...string) {
	s.exit(0, run, workloads...)
	s.notify()
	for i := range n {
		s.exit(min(10*time.Second<<min(i, 5), 5*time.Minute), next, workloads...)
		s.notify()
	}
}

// count updates the groups. The caller holds the lock.
func (s *shop) count() {
	var set crashgroup.Set
	for i := range s.Crashes {
		set.Add(fmt.Sprint(i), &s.Crashes[i])
	}
	groups := crashgroup.Publish(set.Groups())
	crashgroup.UpdateClaims(groups, nil, clustertest.Now.Add(-s.observed), s.now().Time)
	s.Groups = nil
	for _, g := range groups {
		g.UID = "served"
		s.Groups = append(s.Groups, *g)
	}
}

// notify runs the steps of notify once.
func (s *shop) notify() {
	n := s.notifier
	n.expire()
	for i := range s.Groups {
		n.notice(&s.Groups[i])
	}
	n.readDue(s.Context(), false)
	for _, a := range n.alerts() {
		id := fmt.Sprint(a.Labels)
		if !s.firing[id].After(s.now().Time) && a.Labels[plainLabel] == "" {
			s.messages = append(s.messages, a.Annotations["summary"]+"\n"+a.Annotations["description"])
		}
		s.firing[id] = a.EndsAt
	}
}

// notifyTwice runs notify, and checks that a new replica adds no message.
func (s *shop) notifyTwice() {
	s.Helper()
	s.notify()
	first := s.notifier
	sent := len(s.messages)
	s.restart()
	s.notify()
	s.notifier = first
	if added := s.messages[sent:]; len(added) > 0 {
		s.Errorf("a new replica adds the messages %q to %q, want none", added, s.messages[:sent])
	}
}

// expect calls notifyTwice, and checks that there is one further message for each text. A text
// lists parts of the message, separated by "|".
func (s *shop) expect(texts ...string) {
	s.Helper()
	s.notifyTwice()
	slices.Sort(s.messages)
	if len(s.messages) != len(texts) {
		s.Fatalf("the messages are %q, want %q", s.messages, texts)
	}
	for i, text := range texts {
		if !strings.HasSuffix(s.messages[i], "\nkubectl coredump info -n shop") {
			s.Errorf("the message does not end with the command for its namespace:\n%s", s.messages[i])
		}
		for part := range strings.SplitSeq(text, "|") {
			if !strings.Contains(s.messages[i], part) {
				s.Errorf("the message lacks %q:\n%s", part, s.messages[i])
			}
		}
	}
	s.messages = nil
}
