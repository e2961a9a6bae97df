// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

const (
	causesWithDigest = `The cause can be a Secret, a ConfigMap, data, or a dependency\.`
	causesWithTag    = `The cause can be a Secret, a ConfigMap, data, a dependency, or a new image behind the same tag\.`
)

// releases is the history of deployment/kv. All times are minutes before now.
type releases struct {
	*clustertest.Cluster
	*clustertest.Rollouts
	set *appsv1.ReplicaSet // of the last rollout
}

type edit func(*corev1.PodTemplateSpec)

func annotation(key, value string) edit {
	return func(t *corev1.PodTemplateSpec) { metav1.SetMetaDataAnnotation(&t.ObjectMeta, key, value) }
}

func variable(name string) edit {
	return func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Env = []corev1.EnvVar{{Name: name}} }
}

func commit(hash string) edit {
	return func(t *corev1.PodTemplateSpec) {
		annotation("org.opencontainers.image.source", "https://git.example.com/kv")(t)
		annotation("org.opencontainers.image.revision", hash)(t)
	}
}

var restart = annotation("kubectl.kubernetes.io/restartedAt", "now")

func minutes(n int) time.Duration { return time.Duration(n) * time.Minute }

// newReleases returns a Deployment with a first version that has worked for two days.
func newReleases(t *testing.T, tag string, edits ...edit) *releases {
	c := clustertest.New(t, Command)
	r := &releases{Cluster: c, Rollouts: c.Deploy("kv", minutes(3000))}
	return r.begin(tag, 3000, edits...).complete(3000)
}

// begin begins the rollout of a tag with edits. A suffix after # distinguishes versions of one tag.
func (r *releases) begin(version string, age int, edits ...edit) *releases {
	template := &r.Deployment.Spec.Template
	template.Annotations = nil
	template.Spec.Containers[0].Env = nil
	for _, edit := range edits {
		edit(template)
	}
	tag, _, _ := strings.Cut(version, "#")
	r.set = r.Begin(regexp.MustCompile(`\W`).ReplaceAllString(version, ""), tag, minutes(age))
	return r
}

func (r *releases) complete(age int) *releases {
	r.Complete(minutes(age) - 10*time.Second)
	return r
}

// loop adds a pod of a ReplicaSet that crashes in a function twice a minute, from its start until
// a time. Only a pod that crashes until 0 remains.
func (r *releases) loop(set *appsv1.ReplicaSet, function string, from, until int) *corev1.Pod {
	p := r.Pod(fmt.Sprint(set.Name, "-", from), minutes(from), false)
	p.Labels = set.Labels
	p.OwnerReferences = clustertest.OwnedBy("ReplicaSet", set.Name)
	p.Spec.Containers = set.Spec.Template.Spec.Containers
	crashLoop(r.Cluster, p, function, from, until)
	if until > 0 {
		delete(r.Pods, p.Name)
	}
	return p
}

func crashLoop(c *clustertest.Cluster, p *corev1.Pod, function string, from, until int) {
	for age := minutes(from) - 5*time.Second; age > minutes(until); age -= 30 * time.Second {
		crashOnce(c, p, function, age)
	}
}

func crashOnce(c *clustertest.Cluster, p *corev1.Pod, function string, age time.Duration) {
	end := c.End(p, 139, age, "working").LastTerminationState.Terminated
	record := c.Crash(p.Name, age, clustertest.Limited)
	clustertest.InPod(p, &record.ObjectMeta, &record.Spec)
	record.Spec.ContainerID = end.ContainerID
	record.Status.Summary = &v1alpha1.CrashSummary{
		Text: "SIGSEGV in " + function, Frames: []v1alpha1.CrashFrame{{Function: function, File: "/src/kv.c", Line: 7}},
	}
}

// fail rolls out a version that loops in a function.
func (r *releases) fail(version, function string, from, until int, edits ...edit) *releases {
	r.loop(r.begin(version, from, edits...).set, function, from, until)
	return r
}

// group returns the argument for the group of a function.
func (r *releases) group(function string) string {
	for i, c := range r.Crashes {
		if c.Status.Summary.Frames[0].Function == function {
			return "group/" + crashgroup.Name(&r.Crashes[i])
		}
	}
	r.Fatalf("no crash is in %s", function)
	return ""
}

// expectMatches checks the output of a command with regular expressions. It must not match those
// that begin with "!".
func expectMatches(c *clustertest.Cluster, command string, patterns ...string) {
	c.Helper()
	c.Run(strings.Fields(command)...)
	out := c.Out.String()
	if _, body, isPage := strings.Cut(out, "<body>"); isPage {
		out = body
	}
	if out == "" {
		c.Errorf("%s prints nothing, and the error %s", command, &c.Err)
	}
	for _, pattern := range patterns {
		expression, unwanted := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile("(?s)"+expression).MatchString(out) == unwanted {
			c.Errorf("%s prints\n%.6000s%s\nwant %q", command, out, &c.Err, pattern)
		}
	}
}

// expectAll checks the screens of the workload and of the group of a function.
func (r *releases) expectAll(function string, patterns ...string) {
	r.Helper()
	group := r.group(function)
	for _, command := range []string{"info kv", "info " + group, "info --all " + group, "report " + group, "report -o markdown " + group} {
		expectMatches(r.Cluster, command, patterns...)
	}
}

func TestChangeSaysOnlyWhatDiffers(t *testing.T) {
	newReleases(t, "latest").fail("latest#2", "a", 4, 0, restart).
		expectAll("a", "restarted", causesWithTag, "!only restarted|same image|rollout undo")
	newReleases(t, "main").fail("main#2", "a", 4, 0, variable("X")).expectAll("a", "env X added", "!same image")
	newReleases(t, "1@sha256:abc").fail("1@sha256:abc#2", "a", 4, 0, restart).expectAll("a", "restarted", causesWithDigest)
	newReleases(t, "1.0").fail("1.0#2", "a", 4, 0, annotation("checksum/config", "2")).
		expectAll("a", "annotation checksum/config added", causesWithTag, "!worked before|rollout undo")
	newReleases(t, "latest", commit("aaaaaaa")).fail("latest#2", "a", 4, 0, commit("bbbbbbb")).
		expectAll("a", "annotation org.opencontainers.image.revision changed", "kv/commit/bbbbbbb", causesWithTag)
}

const inOldVersionToo = `These crashes have happened in version 1\.0 too\. ` + causesWithTag

func TestReleaseIsNotBlamedIfTheOldVersionHasItsLoop(t *testing.T) {
	t.Run("after the undo", func(t *testing.T) {
		r := newReleases(t, "1.0").fail("1.1", "a", 8, 4).complete(8).fail("1.0", "a", 4, 0)
		r.expectAll("a", inOldVersionToo, "!Changed|→|rollout undo")
		expectMatches(r.Cluster, "info", "deployment/kv: ", "!since version")
	})
	t.Run("an hour later", func(t *testing.T) {
		r := newReleases(t, "0.9").begin("1.0", 180).complete(180).fail("1.1", "a", 68, 64).complete(68).fail("1.0", "a", 64, 0)
		r.expectAll("a", "!Changed|→|rollout undo")
	})
	t.Run("in a pod that starts an hour later", func(t *testing.T) {
		r := newReleases(t, "0.9").begin("1.0", 180).complete(180).fail("1.1", "a", 68, 64).complete(68)
		r.begin("1.0", 64).complete(64)
		r.loop(r.set, "a", 4, 0)
		r.expectAll("a", `!0\.9 →|rollout undo`)
	})
	t.Run("before any undo", func(t *testing.T) {
		r := newReleases(t, "1.0").fail("1.1", "a", 8, 0)
		expectMatches(r.Cluster, "info", `since version 1\.1`)
		r.loop(r.Sets[0], "a", 4, 0)
		r.expectAll("a", inOldVersionToo, `1\.0 → 1\.1`, "!rollout undo")
		expectMatches(r.Cluster, "info", "deployment/kv: ", "!since version")
	})
	t.Run("the release breaks a ConfigMap", func(t *testing.T) {
		r := newReleases(t, "1.0", annotation("checksum/config", "1")).fail("1.0#2", "a", 8, 0, annotation("checksum/config", "2"))
		r.loop(r.Sets[0], "a", 4, 0)
		r.expectAll("a", "annotation checksum/config changed", causesWithTag)
	})
}

func TestOtherFailuresOfTheOldVersionKeepTheChange(t *testing.T) {
	const change, excuse = `1\.0 → 1\.1`, "!have happened in"
	t.Run("another bug", func(t *testing.T) {
		r := newReleases(t, "1.0").fail("1.1", "a", 8, 4).complete(8).fail("1.0", "b", 4, 0)
		expectMatches(r.Cluster, "info "+r.group("a"), change, excuse)
	})
	t.Run("one crash before a loop of another bug", func(t *testing.T) {
		r := newReleases(t, "1.0").fail("1.1", "a", 8, 4).complete(8).begin("1.0", 4)
		p := r.loop(r.set, "b", 4, 0)
		crashOnce(r.Cluster, p, "a", minutes(4)-time.Second)
		expectMatches(r.Cluster, "info "+r.group("a"), change, excuse)
	})
	t.Run("once at each start", func(t *testing.T) {
		r := newReleases(t, "1.0").fail("1.1", "a", 8, 0)
		for _, start := range []int{3000, 4} {
			crashOnce(r.Cluster, r.loop(r.Sets[0], "a", start, start), "a", minutes(start)-time.Second)
		}
		r.expectAll("a", change, excuse)
	})
	t.Run("a loop that it has survived", func(t *testing.T) {
		r := newReleases(t, "1.0")
		r.loop(r.set, "a", 50, 47)
		r.fail("1.1", "a", 8, 0).expectAll("a", change, excuse)
	})
}

func TestCrashShowsNoNewerChange(t *testing.T) {
	r := newReleases(t, "1.0").fail("1.1", "a", 44, 40, commit("aaaaaaa")).begin("1.0", 40).fail("1.1.1", "a", 4, 0, commit("bbbbbbb"))
	r.expectAll("a", `1\.0 → 1\.1\b[^.].*commit/aaaaaaa.*1\.0 → 1\.1\.1.*commit/bbbbbbb`, "--to-revision=3")
	for _, command := range []string{"info ", "info --all ", "report ", "report -o markdown "} {
		expectMatches(r.Cluster, command+r.Crashes[0].Name, `1\.0 → 1\.1\b`, "commit/aaaaaaa", "--to-revision=3", `!→ 1\.1\.1|bbbbbbb`)
	}
	expectMatches(r.Cluster, "gate kv", `1\.0 → 1\.1\.1`, "!aaaaaaa")

	r = newReleases(t, "1.0").fail("1.1", "a", 54, 50).begin("1.3", 50).complete(50).fail("1.4", "a", 4, 0)
	expectMatches(r.Cluster, "info "+r.Crashes[0].Name, `1\.0 → 1\.1`, `!→ 1\.4|rollout undo`)
	r.expectAll("a", `1\.3 → 1\.4`, `!1\.0 →`, "--to-revision=3")

	r = newReleases(t, "1.0").fail("1.0#2", "config", 44, 40, variable("X")).begin("1.0", 40).fail("1.0#3", "config", 4, 0, variable("Y"))
	r.expectAll("config", "env Y added")
}

func TestCrashShowsNoRecentChangeThatFollowsIt(t *testing.T) {
	r := newReleases(t, "1.0")
	crashOnce(r.Cluster, r.loop(r.set, "a", 3000, 3000), "a", minutes(600))
	r.begin("1.1", 30).complete(30)
	r.loop(r.set, "a", 4, 0)
	expectMatches(r.Cluster, "info kv", `Changed 30 minutes ago: image 1\.0 to 1\.1`)
	expectMatches(r.Cluster, "info "+r.Crashes[0].Name, "!Changed")
}

func TestVersionWithAMissingImageIsNotSaidToRun(t *testing.T) {
	r := newReleases(t, "1.0").fail("1.1", "a", 12, 8).complete(12).begin("typo", 8)
	*r.Sets[1].Spec.Replicas, r.Sets[1].Status = 0, appsv1.ReplicaSetStatus{} // as with Recreate
	r.expectAll("a", "!runs now|has ever run")
	expectMatches(r.Cluster, "report "+r.group("a"), "Version typo has pods now")

	r = newReleases(t, "1.0").fail("1.1", "a", 12, 8).begin("typo", 8).fail("1.1.2", "a", 4, 0) // a rolling update
	expectMatches(r.Cluster, "info kv", "!typo|no crash")
}

func TestEarlierReleasesDoNotLengthenTheAnswer(t *testing.T) {
	height := func(r *releases) int {
		expectMatches(r.fail("1.5", "b", 4, 0).Cluster, "info kv", `→ 1\.5`, `!1\.1`)
		return strings.Count(r.Out.String(), "\n") - strings.Count(r.Out.String(), "other crash group")
	}
	want := height(newReleases(t, "1.0"))
	undone := newReleases(t, "1.0").fail("1.1", "a", 600, 596).begin("1.0", 596)
	rare := newReleases(t, "1.0")
	for i := 1; i <= 4; i++ {
		age := 3000 - 500*i
		rare.begin(fmt.Sprint("1.", i), age).complete(age)
		crashOnce(rare.Cluster, rare.loop(rare.set, "a", age, age), "a", minutes(age-200))
	}
	for _, r := range []*releases{undone, rare} {
		if got := height(r); got != want {
			t.Errorf("info prints %d lines, want %d as for one bad release:\n%s", got, want, &r.Out)
		}
	}
}

func TestPageCountsTheOtherCrashesOfEachVersion(t *testing.T) {
	row := func(version, crashes string) string {
		return "<td>" + version + "<small>started [^<]*</small></td><td>" + crashes + "</td>"
	}
	r := newReleases(t, "1.0").fail("1.1", "a", 13, 4).fail("1.2", "b", 4, 0)
	expectMatches(r.Cluster, "report "+r.group("b"), row("1.2", "8 crashes"), row("1.1", "18 other crashes"), row("1.0", "no crash"))
	r.loop(r.set, "c", 2, 1)
	expectMatches(r.Cluster, "report "+r.group("b"), row("1.2", "8 crashes, and 2 others"))

	r.Apps = nil
	for i := range r.Crashes {
		r.Crashes[i].Spec.PodStartTime = nil
	}
	expectMatches(r.Cluster, "report "+r.group("b"), "<td>1.1<small>start unknown</small></td><td>18 other crashes")
}

func TestInfoSaysThatAFailingDeploymentIsPaused(t *testing.T) {
	const paused = "The rollout of deployment/kv is paused"
	r := newReleases(t, "1.0").fail("1.1", "a", 4, 0)
	expectMatches(r.Cluster, "info kv", "!paused")
	r.Deployment.Spec.Paused = true
	r.Deployment.Spec.Template.Spec.Containers[0].Image = "kv:1.2"
	for _, name := range []string{"kv", "kv-11-4", r.group("a")} {
		expectMatches(r.Cluster, "info "+name, paused)
	}
	r.Crashes = nil
	expectMatches(r.Cluster, "info kv", paused)
}

func TestJobThatIsCreatedAgainCountsAsRepaired(t *testing.T) {
	for name, test := range map[string]struct { // the crash was 60 seconds ago
		job             string
		age             time.Duration
		complete, later bool
	}{
		"succeeded":   {"migrate", 30 * time.Second, true, true},
		"still runs":  {"migrate", 30 * time.Second, false, false},
		"the same":    {"migrate", 2 * time.Minute, true, false},
		"another one": {"backup", 30 * time.Second, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			failedJob(c, "migrate")
			clear(c.Pods)
			job := &batchv1.Job{ObjectMeta: clustertest.Meta(test.job, test.age)}
			c.Apps["jobs"] = []*batchv1.Job{job}
			if test.complete {
				job.Status.CompletionTime = &metav1.Time{Time: clustertest.Now}
				job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}}
				expectMatches(c, "info", `\ANo workload in shop runs or fails now\.`, "!Check the namespace")
			}
			if test.later {
				expectMatches(c, "info job/migrate", `\Ajob/migrate succeeds now\. Past crash: `, "A later Job has succeeded")
			} else {
				expectMatches(c, "info job/migrate", "!succeeds now|later Job")
			}
		})
	}
}

func TestReportsOfAGroupNameItsContainer(t *testing.T) {
	c := clustertest.New(t, Command)
	kill := clustertest.OOMKill.Record(c.Crash("web-0", time.Minute, clustertest.Limited))
	kill.Spec.ContainerName = "shipper"
	kill.Spec.Image = "shipper:2"
	group := "group/" + crashgroup.Name(kill)
	expectMatches(c, "report "+group, "Container</dt><dd>shipper<", "Image</dt><dd>shipper:2<")
	expectMatches(c, "report -o markdown "+group, "- Container: `shipper`\n- Image: `shipper:2`")
}

func TestPageSaysWhyItOffersTheDumpOfAnotherCrash(t *testing.T) {
	c := clustertest.New(t, Command)
	limited := c.Crash("web-0", time.Minute, clustertest.Limited)
	c.Dump("web-0", time.Hour, []byte("core")).Status.Summary = limited.Status.Summary
	expectMatches(c, "report "+limited.Name, "This dump is from another crash of the group. This crash has none: the workload reached its hourly limit.")
}
