// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"encoding/json"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

const (
	cart     = "deployment/cart"
	undoCart = "kubectl rollout undo deployment/cart -n shop --to-revision=1"
)

// crashingUpdate adds an update in which the new pod loops. Only its first three cores are kept.
func crashingUpdate(c *clustertest.Cluster) clustertest.Update {
	u := c.RollingUpdate()
	for i, seconds := range []time.Duration{1195, 1180, 1155, 1110, 1025, 860, 560, 260} {
		age := seconds * time.Second
		id := c.End(u.New, 139, age, "logging in with "+password).LastTerminationState.Terminated.ContainerID
		if i < 3 {
			d := c.Dump(u.New.Name, age, []byte("core"))
			d.Status.Summary = segfault()
			clustertest.InPod(u.New, &d.ObjectMeta, &d.Spec)
			continue
		}
		record := c.Crash(u.New.Name, age, clustertest.Limited)
		record.Status.Summary = segfault()
		record.Spec.ContainerID = id
		clustertest.InPod(u.New, &record.ObjectMeta, &record.Spec)
	}
	return u
}

func cannotStart(p *corev1.Pod, reason, message string) {
	p.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}
}

// failedJob adds a Job with a pod that has dumped core.
func failedJob(c *clustertest.Cluster, name string) *batchv1.Job {
	p := c.Pod(name+"-0", 2*time.Minute, false)
	p.OwnerReferences = clustertest.OwnedBy("Job", name)
	p.Spec.RestartPolicy = corev1.RestartPolicyNever
	p.Status.Phase = corev1.PodFailed
	s := c.End(p, 139, time.Minute, "logging in with "+password)
	end := s.LastTerminationState.Terminated
	*s = corev1.ContainerStatus{Name: s.Name, ContainerID: end.ContainerID, State: s.LastTerminationState}
	d := c.Dump(p.Name, time.Minute, []byte("core"))
	d.Status.Summary = segfault()
	d.Spec.ContainerID = end.ContainerID
	clustertest.InPod(p, &d.ObjectMeta, &d.Spec)
	job := &batchv1.Job{ObjectMeta: clustertest.Meta(name, 2*time.Minute)}
	d.Spec.Owner.UID = string(job.UID)
	job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobFailed, Status: corev1.ConditionTrue, LastTransitionTime: end.FinishedAt}}
	c.Apps = map[string]any{"jobs": []*batchv1.Job{job}}
	return job
}

var suggested = regexp.MustCompile(`kubectl coredump ((?:info|logs|debug) [\w./ -]+?) -n shop`)

func TestSuggestedCommandsFindWhatTheyPromise(t *testing.T) {
	for name, d := range deaths {
		var outputs string
		for _, command := range append(slices.Clone(formats), overview, "gate") {
			_, out, errs := d.answer(t, command)
			outputs += out + errs
		}
		c := clustertest.New(t, Command)
		d.add(c)
		c.Denied["create pods"] = true // ends debug after it has found its dump
		done := map[string]bool{}
		for _, match := range suggested.FindAllStringSubmatch(outputs, -1) {
			if done[match[1]] {
				continue
			}
			done[match[1]] = true
			args := strings.Fields(match[1])
			if args[0] == "debug" {
				c.Expect(3, []string{"cannot create pods"}, append(args, "--debugger-image=gdb")...)
				continue
			}
			code := c.Run(args...)
			// Only the pods explain what has no record, and the exit code says so.
			unrecorded := len(c.Dumps)+len(c.Crashes) == 0 || strings.Contains(c.Out.String(), "cannot start")
			if found := code == 0 || code == 4 && unrecorded; !found || c.Out.Len() == 0 || strings.Contains(c.Err.String(), "error:") {
				t.Errorf("%s: the suggested %q exits with %d, want an answer:\n%s%s", name, args, code, &c.Out, &c.Err)
			}
		}
	}
}

func TestFormatsAgree(t *testing.T) {
	claims := regexp.MustCompile(`rollout undo .*?revision=\d+|helm history \w+|coredump debug [\w.-]+|image [\d.]+ → [\d.]+|Now \w+ .*?ready\.`)
	for name, d := range deaths {
		wantCode, info, _ := d.answer(t, "info")
		want := slices.Sorted(slices.Values(claims.FindAllString(info, -1)))
		for _, command := range formats[1:] {
			code, out, _ := d.answer(t, command)
			out = strings.ReplaceAll(out, `\u2192`, "→") // in JSON
			got := slices.Sorted(slices.Values(claims.FindAllString(out, -1)))
			if command == "info --facts" { // the object of a group has the change and the advice too
				got = slices.Compact(got)
			}
			if code != wantCode || !slices.Equal(got, want) {
				t.Errorf("%s: %s exits with %d and says %q, want %d and %q like info", name, command, code, got, wantCode, want)
			}
		}
	}
}

func TestAnswerAboutAWorkloadIsCompleteWithAnyLocalClock(t *testing.T) {
	c := clustertest.New(t, Command)
	crashingUpdate(c)
	for _, c.ClockError = range []time.Duration{0, -time.Hour, 20 * time.Minute} {
		c.Expect(0, []string{
			"the last 4 minutes ago. Now 1 pod fails, and 2 other pods are ready.\nChanged in version 1.1.0: image 1.0.0 → 1.1.0\n",
			"To return to version 1.0.0, run " + undoCart, "To debug it, run kubectl coredump debug " + c.Dumps[2].Name,
		}, "info", cart)
		c.Expect(0, []string{"7 restarts, since version 1.1.0; 2 pods ready"}, "info")
	}
}

func TestAnswerReadsEachListAndLogOnce(t *testing.T) {
	c := clustertest.New(t, Command)
	u := crashingUpdate(c)
	for _, name := range []string{cart, "group/" + crashgroup.Name(&c.Crashes[0])} {
		c.Requests = nil
		c.Expect(0, nil, "info", name)
		requests := slices.DeleteFunc(c.Requests, func(r string) bool {
			return strings.Contains(r, ".io/") || strings.HasSuffix(r, u.New.Name) // a log needs the present pod
		})
		if !eachOnce(requests) {
			t.Errorf("info %s sends %q, want each request once", name, requests)
		}
	}
}

func TestFailedRequestGivesOneLine(t *testing.T) {
	for resource, part := range map[string]string{
		"pods": "pods", "replicasets": "the versions of workloads", "crashgroups": "the records of crashes",
	} {
		d := death{add: func(c *clustertest.Cluster) string {
			crashingUpdate(c)
			c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
				fails := path.Base(r.URL.Path) == resource
				if fails {
					clustertest.Refuse(w, apierrors.NewServiceUnavailable("down"))
				}
				return fails
			}
			return cart
		}}
		for _, command := range formats {
			want := "Could not read: " + part + " (the request failed)."
			if code, out, _ := d.answer(t, command); code != 0 || strings.Count(out, want) != 1 {
				t.Errorf("%s exits with %d, want 0 and %q once:\n%s", command, code, want, out)
			}
		}
	}
}

func TestOverviewSaysThatItLacksTheRecordOfACrash(t *testing.T) {
	c := clustertest.New(t, Command)
	crashingUpdate(c).Deployment.Generation = 1 // so that no rollout needs the records
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		fails := strings.Contains(r.URL.RawQuery, "podName")
		if fails {
			clustertest.Refuse(w, apierrors.NewServiceUnavailable("down"))
		}
		return fails
	}
	c.Expect(0, []string{"exit code 139", "Could not read: the records of crashes (the request failed)."}, "info")
}

func TestCrashWithAStackQuotesNoEvent(t *testing.T) {
	c := clustertest.New(t, Command)
	container := corev1.ObjectReference{UID: crashingUpdate(c).New.UID, FieldPath: "spec.containers{app}"}
	c.Events = []corev1.Event{{InvolvedObject: container, Type: corev1.EventTypeWarning, Message: "PostStartHook failed"}}
	if c.Expect(0, nil, "info", cart); strings.Contains(c.Out.String(), "PostStartHook") {
		t.Errorf("info prints\n%swant no Event, because the cause is known", &c.Out)
	}
}

func TestReportQuotesTheKubeletOnlyWithTheLog(t *testing.T) {
	for name, message := range map[string]string{"rollout-no-secret": "secret db not found", "rollout-no-image": "no such tag"} {
		for _, command := range append(slices.Clone(formats), "report --with-log", "report --with-log -o markdown") {
			want := strings.HasPrefix(command, "info") || strings.Contains(command, "--with-log")
			if _, out, _ := deaths[name].answer(t, command); strings.Contains(out, message) != want {
				t.Errorf("%s: %s prints\n%swant it to contain %q: %t", name, command, out, message, want)
			}
		}
	}
}

func TestPodWithoutARecordShowsTheChangeOfItsWorkload(t *testing.T) {
	c := clustertest.New(t, Command)
	u := c.RollingUpdate()
	want := []string{"Changed in version 1.1.0: image 1.0.0 → 1.1.0", undoCart}
	cannotStart(u.New, "ErrImagePull", "no such tag")
	c.Expect(4, want, "info", "pod/"+u.New.Name)
	c.End(u.New, 1, time.Minute, "FATAL unknown mode")
	c.Expect(4, want, "info", "pod/"+u.New.Name)
	for _, u.Old.Status.Phase = range []corev1.PodPhase{corev1.PodRunning, corev1.PodFailed} {
		u.Old.Status.Conditions[0].LastTransitionTime.Time = clustertest.Now
		if c.Expect(4, nil, "info", "pod/"+u.Old.Name); strings.Contains(c.Out.String(), "1.1.0") {
			t.Errorf("info about an old pod in the phase %s prints\n%swant no change", u.Old.Status.Phase, &c.Out)
		}
	}
}

func TestGroupHasTheLinkOfItsWorkloadWhileThatFailsWithItsCrash(t *testing.T) {
	const cause = "statefulset/warehouse: exit code 1, 6 restarts"
	c := clustertest.New(t, Command)
	c.Replay("edited-database")
	c.Run("info", "deploy/billing", "--facts")
	var end v1alpha1.PodCrash
	if err := json.Unmarshal(c.Out.Bytes(), &end); err != nil {
		t.Fatal(err)
	}
	record := c.Exit(end.Spec.PodName, time.Minute, "")
	record.Labels = end.Labels
	record.Spec = end.Spec
	record.Status.Summary = end.Status.Summary
	record.Status.Workload = end.Status.Workload
	current := "group/" + crashgroup.Name(record)
	other := c.Exit("billing-0", time.Hour, "")
	other.Labels = end.Labels
	other.Spec.Owner = end.Spec.Owner
	for _, command := range formats {
		code := c.Run(append(strings.Fields(command), "group/"+crashgroup.Name(other))...)
		if code != 0 || strings.Contains(c.Out.String(), "warehouse") {
			t.Errorf("%s prints for another group\n%swant no link", command, &c.Out)
		}
		c.Run(append(strings.Fields(command), current)...)
		hasAddress := strings.Contains(c.Out.String(), "Service db")
		if !strings.Contains(c.Out.String(), cause) || hasAddress != strings.HasPrefix(command, "info") {
			t.Errorf("%s prints\n%swant %q, and the address from the log only in info", command, &c.Out, cause)
		}
	}
}

func TestEachFormatPrintsTheFrameThatFaulted(t *testing.T) {
	c := clustertest.New(t, Command)
	record := c.Crash("cart-0", time.Hour, clustertest.Limited)
	record.Status.Summary = &v1alpha1.CrashSummary{Code: "SEGV_MAPERR", Frames: []v1alpha1.CrashFrame{
		{Address: "0x7010", Module: "/lib/ld-musl-x86_64.so.1", Offset: "0x10"},
		{Address: "0x5020", Module: "/app/server", Function: "ring_sort"},
	}}
	crash.SetGroup(record)
	const frame = "?? from /lib/ld-musl-x86_64.so.1+0x10"
	for _, name := range []string{record.Name, "group/" + crashgroup.Name(record)} {
		for _, command := range []string{"info", "info --all", "report -o markdown"} {
			c.Expect(0, []string{frame}, append(strings.Fields(command), name)...)
		}
		c.Expect(0, []string{"<summary>SIGSEGV in " + frame}, "report", name)
	}
}

func TestAnswerNamesTheErrorOfAnotherActiveGroup(t *testing.T) {
	const counted = cart + " has 1 other crash group; list --group shows all."
	for name, test := range map[string]struct {
		age            time.Duration
		revision, want string
	}{
		"active":               {5 * time.Minute, "new", cart + " also crashed 5 minutes ago: KeyError in render (mail.py:18); list --group shows its 2 groups."},
		"quiet":                {18 * time.Minute, "new", counted},
		"version without pods": {5 * time.Minute, "old", counted},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			r := c.Deploy("cart", time.Hour)
			r.Begin("old", "1.0.0", time.Hour)
			r.Begin("new", "1.1.0", 20*time.Minute)
			r.Complete(4 * time.Minute)
			add := func(revision string, age time.Duration) *v1alpha1.PodCrash {
				record := c.Crash("cart-"+revision, age, clustertest.Limited)
				record.Labels["pod-template-hash"] = revision
				record.Spec.Owner = &v1alpha1.OwnerReference{Kind: "ReplicaSet", Name: "cart-" + revision}
				return record
			}
			clustertest.KeyError.Record(add(test.revision, test.age))
			for _, target := range []string{cart, "group/" + crashgroup.Name(add("new", time.Minute))} {
				c.Expect(0, []string{test.want}, "info", target)
			}
		})
	}
}
