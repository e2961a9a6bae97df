// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"errors"
	"net/http"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/installed"
)

const (
	// system is neither the default of the chart nor the namespace of the user.
	system = "dumps"
	day    = 24 * time.Hour
)

// fixture is an installation that works, with one node.
type fixture struct {
	*clustertest.Cluster
	*clustertest.Incident
	service         *installed.APIService
	daemonSet       *appsv1.DaemonSet
	deployment      *appsv1.Deployment
	cronJob         *batchv1.CronJob
	node            *corev1.Node
	handler, server *corev1.Pod
	// proxyError is the text of a 503 for all requests to the API. listError fails only lists.
	proxyError string
	listError  error
}

func ago(d time.Duration) metav1.Time { return metav1.NewTime(clustertest.Now.Add(-d)) }

func object(program, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace: system, Name: name, UID: types.UID(name), CreationTimestamp: ago(10 * day),
		Labels: map[string]string{installed.ProgramLabel: program},
	}
}

func child(owner metav1.Object, name string) metav1.ObjectMeta {
	m := object(owner.GetLabels()[installed.ProgramLabel], name)
	m.OwnerReferences = []metav1.OwnerReference{{Name: owner.GetName(), UID: owner.GetUID(), Controller: new(true)}}
	return m
}

func add[T any](f *fixture, resource string, o T) T {
	f.Objects[resource] = append(f.Objects[resource], o)
	return o
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Cluster: clustertest.New(t, Command), service: &installed.APIService{}}
	f.Incident = f.NewIncident()
	serveObjects := f.Serve
	f.Serve = func(w http.ResponseWriter, r *http.Request) bool { return f.serve(w, r) || serveObjects(w, r) }
	f.service.Spec.Service.Namespace = system
	f.service.Status.Conditions = []metav1.Condition{{Type: "Available", Status: "True"}}
	f.daemonSet = add(f, "daemonsets", &appsv1.DaemonSet{ObjectMeta: object(installed.NodeHandler, installed.NodeHandler)})
	f.setArgs("--capture-exits", "--workers=2", "/var/coredump")
	f.deployment = add(f, "deployments", &appsv1.Deployment{ObjectMeta: object(installed.APIServer, installed.APIServer)})
	f.server = f.addPod(f.deployment, "server", "node-1")
	f.cronJob = add(f, "cronjobs", &batchv1.CronJob{ObjectMeta: object(installed.GC, installed.GC)})
	f.cronJob.Spec.Schedule = "17 * * * *"
	f.cronJob.Status.LastSuccessfulTime = new(ago(14 * time.Minute))
	f.node = f.addNode("node-1")
	f.handler = f.addHandler(f.node)
	return f
}

func (f *fixture) serve(w http.ResponseWriter, r *http.Request) bool {
	if r.Method != http.MethodGet || strings.Contains(r.URL.Path, "/proxy") {
		f.Errorf("status sends %s %s, want only gets and lists", r.Method, r.URL)
	}
	switch name := path.Base(r.URL.Path); {
	case f.Denied[name]:
		clustertest.Refuse(w, apierrors.NewForbidden(corev1.Resource(name), "", errors.New("no")))
	case name == installed.APIServiceName && f.service != nil:
		clustertest.Reply(w, f.service)
	case strings.HasPrefix(r.URL.Path, "/apis/coredump") && f.proxyError != "":
		http.Error(w, f.proxyError, http.StatusServiceUnavailable)
	case name == "podcrashes" && f.listError != nil:
		clustertest.Refuse(w, f.listError)
	default:
		return false
	}
	return true
}

func (f *fixture) setArgs(args ...string) {
	f.daemonSet.Spec.Template.Spec.Containers = []corev1.Container{{Args: args}}
}

func (f *fixture) addNode(name string) *corev1.Node {
	n := &corev1.Node{Name: name}
	n.Labels = map[string]string{corev1.LabelOSStable: "linux"}
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: "True", LastTransitionTime: ago(day)}}
	return add(f, "nodes", n)
}

func (f *fixture) addHandler(n *corev1.Node) *corev1.Pod {
	f.daemonSet.Status.DesiredNumberScheduled++
	return f.addPod(f.daemonSet, "on-"+n.Name, n.Name)
}

// addPod adds a ready pod.
func (f *fixture) addPod(owner metav1.Object, name, node string) *corev1.Pod {
	return add(f, "pods", &corev1.Pod{
		ObjectMeta: child(owner, name),
		Spec:       corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "main"}}},
		Status: corev1.PodStatus{
			Phase:      corev1.PodRunning,
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: "True", LastTransitionTime: ago(day)}},
			ContainerStatuses: []corev1.ContainerStatus{{
				Name: "main", ContainerID: "containerd://1", Ready: true,
				State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: ago(day)}},
			}},
		},
	})
}

// unready lets a pod log lines at a time, and be not ready since then.
func (f *fixture) unready(p *corev1.Pod, since time.Duration, lines ...string) {
	p.Status.Conditions[0] = corev1.PodCondition{Type: corev1.PodReady, Status: "False", LastTransitionTime: ago(since)}
	p.Status.ContainerStatuses[0].Ready = false
	var log strings.Builder
	for _, line := range lines {
		log.WriteString(ago(since).Format(time.RFC3339) + " " + line + "\n")
	}
	f.Incident.Logs[system+"/"+p.Name+"/main"] = map[string]struct{ Body string }{"current": {log.String()}}
}

func (f *fixture) exit(p *corev1.Pod, code int32, lines ...string) {
	f.unready(p, time.Minute, lines...)
	p.Status.ContainerStatuses[0].State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
		ContainerID: "containerd://1", ExitCode: code, StartedAt: ago(2 * time.Minute), FinishedAt: ago(time.Minute),
	}}
}

func (f *fixture) unscheduled(p *corev1.Pod, message string) {
	term := corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{{Values: []string{p.Spec.NodeName}}}}
	required := &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{term}}
	p.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{}}
	p.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution = required
	p.Spec.NodeName = ""
	p.Status = corev1.PodStatus{Conditions: []corev1.PodCondition{
		{Type: corev1.PodScheduled, Status: "False", Message: message},
	}}
}

func (f *fixture) addJob(name string, age time.Duration) *batchv1.Job {
	job := add(f, "jobs", &batchv1.Job{ObjectMeta: child(f.cronJob, name)})
	job.CreationTimestamp = ago(age)
	return job
}

func (f *fixture) addFailedJob(age time.Duration, lines ...string) {
	job := f.addJob("first", age)
	job.Status.Conditions = []batchv1.JobCondition{{Type: "Failed", Status: "True", LastTransitionTime: ago(age)}}
	p := f.addPod(job, "first-x", "node-1")
	p.Spec.RestartPolicy = corev1.RestartPolicyNever
	p.Status.Phase = corev1.PodFailed
	f.exit(p, 1, lines...)
}

// addResult adds a pod of gc that started some time ago, and has ended with a termination message.
// Its Job has no owner.
func (f *fixture) addResult(name string, age time.Duration, message string) *corev1.ContainerStateTerminated {
	p := add(f, "pods", &corev1.Pod{ObjectMeta: object(installed.GC, name)})
	end := &corev1.ContainerStateTerminated{StartedAt: ago(age), FinishedAt: ago(age - time.Second), Message: message}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "proxy"}, {Name: "gc", State: corev1.ContainerState{Terminated: end}}}
	return end
}

func (f *fixture) addStore() *appsv1.StatefulSet {
	return add(f, "statefulsets", &appsv1.StatefulSet{ObjectMeta: object(installed.QuickStart, installed.QuickStart)})
}

// warn adds a Warning Event for an object.
func (f *fixture) warn(o metav1.Object, message string) *corev1.Event {
	return add(f, "events", &corev1.Event{
		Namespace:      cmp.Or(o.GetNamespace(), "default"),
		InvolvedObject: corev1.ObjectReference{Name: o.GetName(), UID: o.GetUID()},
		Type:           "Warning", Message: message, EventTime: metav1.MicroTime(ago(time.Minute)),
	})
}

// report adds an Event of the node handler of node-1.
func (f *fixture) report(reason string, age time.Duration) *corev1.Event {
	e := f.warn(f.node, "what the node says")
	e.Reason = reason
	e.EventTime = metav1.MicroTime(ago(age))
	e.ReportingInstance = "coredump.example.io/nodehandler-" + f.handler.Name
	return e
}

// expect runs status. Its output must match each pattern, or not match one that begins with "!". It
// must also be safe for a terminal, fit on a screen, and name only sections that exist.
func (f *fixture) expect(code int, patterns ...string) {
	f.Helper()
	f.Expect(code, nil, "status")
	out := f.Out.String() + f.Err.String()
	f.Log("\n" + out)
	for _, pattern := range patterns {
		if text, not := strings.CutPrefix(pattern, "!"); regexp.MustCompile("(?m)"+text).MatchString(out) == not {
			f.Errorf("want an output that satisfies %q", pattern)
		}
	}
	if n := strings.Count(out, "\n"); n > 26 {
		f.Errorf("the output has %d lines, want at most 26", n)
	}
	for _, link := range regexp.MustCompile(`(docs/\S+)#(\S+)`).FindAllStringSubmatch(out, -1) {
		page := strings.ToLower(string(clustertest.Read(f, "../../../../"+link[1])))
		if !strings.Contains(page, "# "+strings.ReplaceAll(link[2], "-", " ")+"\n") {
			f.Errorf("the output names %s, want a section that exists", link[0])
		}
	}
}
