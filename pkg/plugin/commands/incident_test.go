// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

// incident is a cluster in which version 1.1.0 of deployment/checkout has replaced 1.0.0 half an
// hour ago. Its three pods crash from their start until five minutes ago.
type incident struct {
	*clustertest.Cluster
	deployment *appsv1.Deployment
	sets       []appsv1.ReplicaSet
	rollouts   int
	group      string
}

func newIncident(t *testing.T) *incident {
	c := &incident{Cluster: clustertest.New(t, Command)}
	c.deployment = c.RollOut(3)
	c.rollOut("1.0.0", 5*time.Hour)
	c.rollOut("1.1.0", 30*time.Minute)
	for i := range 3 {
		for age := 30*time.Minute - 25*time.Second; age > 4*time.Minute; age -= 5 * time.Minute {
			c.crash(fmt.Sprint("checkout-110-", i), "1.1.0", age)
		}
	}
	c.group = "group/" + crashgroup.Name(&c.Crashes[0])
	return c
}

func hashOf(version string) string { return strings.ReplaceAll(version, ".", "") }

func (c *incident) crash(pod, version string, age time.Duration) {
	c.CrashVersion(pod, hashOf(version), age)
	crash := &c.Crashes[len(c.Crashes)-1]
	crash.Spec.Image = "checkout:" + version
	crash.Labels["app"] = "checkout"
}

// rollOut replaces all pods by those of a version, as the controller does.
func (c *incident) rollOut(version string, age time.Duration) {
	c.deployment.Spec.Template.Spec.Containers = []corev1.Container{{Image: "checkout:" + version}}
	c.apply(version, age)
}

// apply rolls the template of the Deployment out as a version.
func (c *incident) apply(version string, age time.Duration) {
	began := metav1.NewTime(clustertest.Now.Add(-age))
	c.deployment.Status.Conditions = []appsv1.DeploymentCondition{{Type: appsv1.DeploymentProgressing, LastUpdateTime: began}}
	name := "checkout-" + hashOf(version)
	if !slices.ContainsFunc(c.sets, func(s appsv1.ReplicaSet) bool { return s.Name == name }) {
		owner := metav1.NewControllerRef(c.deployment, appsv1.SchemeGroupVersion.WithKind("Deployment"))
		s := appsv1.ReplicaSet{Namespace: "shop", Name: name, CreationTimestamp: began, OwnerReferences: []metav1.OwnerReference{*owner}}
		s.Spec.Template = *c.deployment.Spec.Template.DeepCopy()
		s.Spec.Template.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = hashOf(version)
		s.Labels = s.Spec.Template.Labels
		c.sets = append(c.sets, s)
	}
	c.rollouts++
	for i := range c.sets {
		s := &c.sets[i]
		s.Status.Replicas = 0
		if s.Name == name {
			s.Status.Replicas = 3
			s.Annotations = map[string]string{"deployment.kubernetes.io/revision": fmt.Sprint(c.rollouts)}
		}
	}
	c.Apps["replicasets"] = c.sets
}

// remove deletes the Deployment. The pods remain.
func (c *incident) remove(pods ...corev1.Pod) {
	c.Apps = nil
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		list := strings.HasSuffix(r.URL.Path, "/pods")
		if list {
			clustertest.Reply(w, &corev1.PodList{Items: pods})
		}
		return list
	}
}

// expect checks the row of the group in the list, and the sentences of info and of its page.
func (c *incident) expect(row string, sentences ...string) {
	c.Helper()
	c.Expect(0, nil, "list", "--group")
	if !strings.Contains(strings.Join(strings.Fields(c.Out.String()), " "), row) {
		c.Errorf("want %q in the list:\n%s", row, &c.Out)
	}
	c.Expect(0, sentences, "info", c.group)
	c.Run("report", c.group)
	for _, s := range sentences {
		if !strings.Contains(c.Out.String(), s) {
			c.Errorf("want %q on the page", s)
		}
	}
}

func TestFirstDayNeedsNoProof(t *testing.T) {
	const first = "First seen 29 minutes ago, only in version 1.1.0."
	c := newIncident(t)
	c.expect("18 29m 4m35s active new, only in 1.1.0", first, "Version 1.1.0 has pods now.", "Earlier crashes may be unknown.")
	c.rollOut("1.0.0", 4*time.Minute)
	c.expect("ended 1.1.0 has no pods", first, "Version 1.1.0 has no pods any more.", "Version 1.0.0 has pods now.")
	c.rollOut("1.1.1", time.Minute)
	c.expect("ended 1.1.0 has no pods", first, "Version 1.1.0 has no pods any more.", "Version 1.1.1 has pods now.")
	c.remove()
	c.expect("ended workload deleted", first, "Version 1.1.0 has no pods any more.", "The workload has been deleted.")
}

func TestFixKeepsClaims(t *testing.T) {
	c := newIncident(t)
	c.Crash("cart-0", 150*time.Minute, clustertest.Limited) // shows that crashes were counted then
	c.expect("active new in 1.1.0", "New in version 1.1.0.")
	c.rollOut("1.0.0", 4*time.Minute)
	c.expect("ended ended with 1.0.0", "New in version 1.1.0.", "Ended with version 1.0.0.")
	c.rollOut("1.1.1", time.Minute)
	c.expect("ended ended with 1.0.0", "New in version 1.1.0.", "Ended with version 1.0.0.", "Version 1.1.1 has pods now.")
}

// What gate stops is new in the list and on the pages, also if it was first seen days ago.
func TestSecondAttemptIsNew(t *testing.T) {
	const day = 24 * time.Hour
	c := &incident{Cluster: clustertest.New(t, Command)}
	c.deployment = c.RollOut(3)
	c.rollOut("1.0.0", 60*day)
	c.rollOut("1.1.0", 3*day)
	c.rollOut("1.0.0", 3*day-10*time.Minute)
	c.rollOut("1.1.1", 10*time.Minute)
	for i := range 3 {
		c.crash(fmt.Sprint("checkout-110-", i), "1.1.0", 3*day-time.Minute)
		c.crash(fmt.Sprint("checkout-111-", i), "1.1.1", 9*time.Minute)
	}
	c.group = "group/" + crashgroup.Name(&c.Crashes[0])
	c.Expect(8, []string{"first seen 2 days ago in 1.1.0"}, "gate", "deployment/checkout")
	c.expect("active new", "First seen 2 days ago in version 1.1.0.")
}

func TestPageOfShortIncident(t *testing.T) {
	c := newIncident(t)
	c.Crashes[17].Status.Repeats = &v1alpha1.CrashRepeats{Count: 6, LastTime: c.Crashes[17].Spec.Process.Time}
	c.rollOut("1.0.0", 4*time.Minute)
	for i, running := range []string{"1.0.0", "1.1.1"} {
		mark := []string{">rollback to 1.0.0</text>", ">rollback to 1.0.0 (time estimated)</text>"}[i]
		c.Run("report", c.group)
		page := c.Out.String()
		for _, want := range []string{"Crashes per minute", ">version 1.1.0</text>", mark, "Version " + running + " has pods now", "<td>7 crashes</td>"} {
			if !strings.Contains(page, want) {
				t.Errorf("with %s: want %q on the page", running, want)
			}
		}
		if columns := strings.Count(page, " UTC: "); columns != 6 {
			t.Errorf("got %d columns, want one for each of the 6 minutes with a crash", columns)
		}
		c.rollOut("1.1.1", time.Minute)
	}
	for i := range 100 {
		c.crash(fmt.Sprint("checkout-110-x", i), "1.1.0", 4*time.Minute)
	}
	if c.Run("report", c.group); !strings.Contains(c.Out.String(), "The shaded time has 24 more crashes") {
		t.Error("want the chart to say that it lacks the times of the 24 crashes before the newest 100 records")
	}
}

// Pods can outlive their Deployment, or belong to a controller of another API group with the same
// kind.
func TestWorkloadWithPodsIsNotDeleted(t *testing.T) {
	c := newIncident(t)
	c.remove(corev1.Pod{})
	c.expect("recent new, only in 1.1.0")
	c.remove()
	pods := c.Serve
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasPrefix(r.URL.Path, "/apis/apps/") {
			return pods(w, r)
		}
		w.WriteHeader(http.StatusForbidden)
		return true
	}
	c.expect("recent new, only in 1.1.0")
}

func TestListOfGroupsFitsTheTerminal(t *testing.T) {
	c := newIncident(t)
	c.crash("checkout-110-9", "1.1.0", time.Minute)
	c.Crashes[len(c.Crashes)-1].Status.Summary.Frames[0].Function = "shop::pricing::detail::CurrencyConverter::convert_with_rounding"
	for i := range c.Crashes {
		c.Crashes[i].Status.Summary.Code = "address not mapped"
		c.Crashes[i].Status.Summary.Address = "0x18"
	}
	const whole = "shop::pricing::detail::CurrencyConverter::convert_with_rounding (http.c:212)"
	for width, want := range map[int][]string{
		0:   {whole, "field at offset 24", "FIRST"}, // a pipe
		250: {whole, "field at offset 24", "FIRST"},
		180: {whole, "field at offset 24", "no space for FIRST;"},
		120: {"field at offset 24", "with_rounding  ", "parse  ", "LAST", "STATE", "new, only in 1.1.0"},
		80:  {"field at offset 24", "LAST", "STATE", "no space for FIRST, HISTORY, CRASHED IN;"},
	} {
		c.TerminalWidth = width
		c.Expect(0, want, "list", "--group")
		for line := range strings.SplitSeq(c.Out.String(), "\n") {
			if width > 0 && len(line) > width {
				t.Errorf("got %d columns, want at most %d: %s", len(line), width, line)
			}
		}
	}
	c.Expect(0, []string{"convert_with_rounding (http.c:212)", "deployment/checkout"}, "list", "--group", "-o", "wide")
}
